import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.permission.FsPermission;
import org.apache.hadoop.hdfs.HdfsConfiguration;
import org.apache.hadoop.hdfs.MiniDFSCluster;
import org.apache.hadoop.hdfs.MiniDFSNNTopology;
import org.apache.hadoop.hdfs.MiniDFSNNTopology.NNConf;
import org.apache.hadoop.hdfs.MiniDFSNNTopology.NSConf;

/**
 * Two name nodes and a data node on 127.0.0.1. The argument is the first of four ports, and the first two are the web ports. The name nodes
 * change roles when a file `failover` appears, which is removed afterwards. Only the user `flotilla` may enter `/data`.
 */
public class Cluster {
  public static void main(String[] args) throws Exception {
    int port = Integer.parseInt(args[0]);
    var config = new HdfsConfiguration();
    config.set("dfs.ls.limit", "3");
    config.set("dfs.ha.tail-edits.period", "1s");
    var names = new NSConf("names");
    for (int node = 0; node < 2; node++) names.addNN(new NNConf("n" + node).setHttpPort(port + node).setIpcPort(port + 2 + node));
    var cluster = new MiniDFSCluster.Builder(config, new File("hdfs").getAbsoluteFile())
        .nnTopology(new MiniDFSNNTopology().addNameservice(names)).numDataNodes(1).build();
    cluster.transitionToActive(0);
    cluster.waitActive(0);
    FileSystem files = cluster.getFileSystem(0);
    var data = new org.apache.hadoop.fs.Path("/data");
    files.mkdirs(data, new FsPermission("700"));
    files.setOwner(data, "flotilla", "flotilla");
    System.out.println("HDFS is ready");
    for (int active = 0; ; Thread.sleep(50)) {
      if (!Files.exists(Path.of("failover"))) continue;
      cluster.transitionToStandby(active);
      active = 1 - active;
      cluster.transitionToActive(active);
      Files.delete(Path.of("failover"));
    }
  }
}
