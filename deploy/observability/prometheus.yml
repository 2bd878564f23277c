# Scrapes the three brokers and the workers of deploy/docker-compose.yaml from a container on their network.
# For another cluster, list each broker's flotilla.http.listener address in targets.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  # The alerts and the dashboard depend on both names.
  - job_name: flotilla
    static_configs:
      - targets: [flotilla-1:7180, flotilla-2:7180, flotilla-3:7180]
  - job_name: flotilla-worker
    # Docker gives the name of a service the addresses of all its containers.
    dns_sd_configs:
      - { names: [worker], type: A, port: 8083 }
