package klamm;

import java.io.IOException;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Properties;
import java.util.StringJoiner;
import java.util.concurrent.CompletableFuture;

/** A Klamm process on loopback. Like an embedded server, it sees the test's system properties. */
public final class ServerProcess {
    public static final String HOST = "127.0.0.1";
    private static final String KEY_PROPERTIES = "zookeeper\\.(?!serverCnxnFactory|admin).*";
    private static final String OPTION_PROPERTIES = "(znode|jute|readonlymode|java\\.security\\.auth)\\..*";
    private static final int EXIT_ON_SIGTERM = 143;

    /** Whether the current test has started a server. */
    static volatile boolean hasStarted;

    public final int port;
    private final Process process;

    /** Starts a server with these keys in zoo.cfg. Only a standalone server is awaited. */
    public ServerProcess(Map<?, ?> keys) throws IOException {
        var config = new Properties();
        var options = new StringJoiner(" ");
        for (var name : System.getProperties().stringPropertyNames()) {
            var value = System.getProperty(name);
            // AuthTest names a provider that does not exist. ZooKeeper warns; Klamm would not start.
            if (name.matches(KEY_PROPERTIES) && !value.endsWith("InvalidAuthProvider")) {
                config.put(name.substring("zookeeper.".length()), value);
            } else if (name.matches(OPTION_PROPERTIES)) {
                options.add("-D" + name + "=" + value);
            }
        }
        keys.forEach((key, value) -> config.put(key, value.toString()));
        int requested = Integer.parseInt(config.getProperty("clientPort"));
        port = requested == 0 ? freePort() : requested;
        config.putAll(Map.of("clientPort", "" + port, "admin.enableServer", "false"));
        config.putIfAbsent("clientPortAddress", HOST);
        Path file = Files.createTempFile("zoo", ".cfg");
        try (var output = Files.newOutputStream(file)) {
            config.store(output, null);
        }
        var builder = new ProcessBuilder(System.getProperty("suite.server"), "zookeeper", "start", file.toString());
        builder.environment().put("SERVER_JVMFLAGS", options.toString());
        process = builder.redirectErrorStream(true).start();
        hasStarted = true;
        var isReady = new CompletableFuture<Boolean>();
        new Thread(() -> copyLog(isReady)).start();
        boolean isStandalone = config.stringPropertyNames().stream().noneMatch(key -> key.startsWith("server."));
        if (isStandalone && !isReady.join()) {
            throw new IOException("the server has not started");
        }
    }

    public static int freePort() throws IOException {
        try (var socket = new ServerSocket(0)) {
            return socket.getLocalPort();
        }
    }

    /** Fails the test if the server has crashed. */
    public void stop() {
        process.toHandle().destroy();
        int code = process.onExit().join().exitValue();
        if (code != 0 && code != EXIT_ON_SIGTERM) {
            throw new AssertionError("the server has exited with " + code);
        }
    }

    private void copyLog(CompletableFuture<Boolean> isReady) {
        process.inputReader().lines().forEach(line -> {
            System.err.println(port + ": " + line);
            if (line.contains("server is ready")) {
                isReady.complete(true);
            }
        });
        isReady.complete(false);
    }
}
