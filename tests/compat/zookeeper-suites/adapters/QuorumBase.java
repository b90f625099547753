package org.apache.zookeeper.test;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import klamm.ServerProcess;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;

/** Replaces the ensemble of five QuorumPeers in ZooKeeper's tests. */
public class QuorumBase extends ClientBase {
    private static final int SIZE = 5;

    private final Map<String, Object> sharedKeys = new HashMap<>(Map.of("tickTime", 2000, "maxClientCnxns", 0));
    private final List<Map<String, Object>> ownKeys = new ArrayList<>();
    private final List<ServerProcess> servers = new ArrayList<>();

    @BeforeEach
    @Override
    public void setUp() throws Exception {
        setUp(false, false);
    }

    protected void setUp(boolean hasObservers, boolean hasOracle) throws Exception {
        assertFalse(hasObservers || hasOracle, "Klamm has neither observers nor an oracle");
        setUpAll();
        var host = ServerProcess.HOST + ":";
        for (int id = 1; id <= SIZE; id++) {
            var folder = Files.createTempDirectory("server");
            Files.writeString(folder.resolve("myid"), "" + id);
            ownKeys.add(Map.of("dataDir", folder, "clientPort", ServerProcess.freePort()));
            sharedKeys.put("server." + id, host + ServerProcess.freePort() + ":" + ServerProcess.freePort());
        }
        hostPort = ownKeys.stream().map(keys -> host + keys.get("clientPort")).collect(Collectors.joining(","));
        startServers();
    }

    void startServers() throws Exception {
        for (var own : ownKeys) {
            var keys = new HashMap<>(sharedKeys);
            keys.putAll(own);
            servers.add(new ServerProcess(keys));
        }
        for (var address : hostPort.split(",")) {
            assertTrue(waitForServerUp(address, CONNECTION_TIMEOUT), address + " does not serve");
        }
    }

    @AfterEach
    @Override
    public void tearDown() throws Exception {
        tearDownAll();
        servers.forEach(ServerProcess::stop);
        servers.clear();
    }
}
