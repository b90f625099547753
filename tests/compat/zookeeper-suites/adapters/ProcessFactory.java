package klamm;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.Map;
import org.apache.zookeeper.server.NIOServerCnxnFactory;
import org.apache.zookeeper.server.ZooKeeperServer;

/** The `zookeeper.serverCnxnFactory` of ZooKeeper's tests. The server object only supplies settings. */
public final class ProcessFactory extends NIOServerCnxnFactory {
    private int port;
    private ServerProcess server;

    @Override
    public void configure(InetSocketAddress address, int connectionsMax, int backlog, boolean isSecure) {
        port = address.getPort();
        maxClientCnxns = Math.max(connectionsMax, 0);
    }

    @Override
    public void startup(ZooKeeperServer settings, boolean startsServer) throws IOException {
        server = new ServerProcess(Map.of(
                "clientPort", port,
                "maxClientCnxns", maxClientCnxns,
                "tickTime", settings.getTickTime(),
                "minSessionTimeout", settings.getMinSessionTimeout(),
                "maxSessionTimeout", settings.getMaxSessionTimeout(),
                "dataDir", settings.getTxnLogFactory().getSnapDir().getParent()));
    }

    @Override
    public int getLocalPort() {
        return server.port;
    }

    @Override
    public void shutdown() {
        if (server != null) {
            server.stop();
        }
    }
}
