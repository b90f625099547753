package klamm.connect;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.connect.util.LoggingContext;
import org.apache.logging.log4j.Level;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.core.LogEvent;
import org.apache.logging.log4j.core.appender.AbstractAppender;
import org.apache.logging.log4j.core.config.Configurator;
import org.apache.logging.log4j.core.config.LoggerConfig;
import org.apache.logging.log4j.core.config.NullConfiguration;
import org.apache.logging.log4j.core.config.Property;

/** Sends all log events and prints to the worker, without provided values. */
final class Log extends AbstractAppender {
    private static final int LINE_BYTES_MAX = 1 << 16;
    /** Each logs dozens of lines per start. The dumps of the first also reformat provided values beyond recognition. */
    private static final List<String> QUIET_LOGGERS = List.of(
        "org.apache.kafka.common.config.AbstractConfig",
        "org.apache.kafka.common.metrics.Metrics",
        "org.apache.kafka.common.utils.AppInfoParser",
        "org.apache.kafka.connect.runtime.isolation");

    private final Channel channel;
    private final Secrets secrets;
    private Map<String, String> levels = Map.of();

    Log(Channel channel, Secrets secrets) {
        super("worker", null, null, true, Property.EMPTY_ARRAY);
        this.channel = channel;
        this.secrets = secrets;
        // Tasks still log while the JVM stops them.
        System.setProperty("log4j2.shutdownHookEnabled", "false");
        start();
        var configuration = new NullConfiguration();
        Configurator.reconfigure(configuration);
        LoggerConfig root = configuration.getRootLogger();
        root.getAppenders().keySet().forEach(root::removeAppender);
        root.addAppender(this, null, null);
        setLevels(Map.of(LogManager.ROOT_LOGGER_NAME, "WARN"));
        System.setOut(printStream("INFO", "stdout"));
        System.setErr(printStream("WARN", "stderr"));
    }

    /** Replaces the levels of all loggers. */
    void setLevels(Map<String, String> wanted) {
        if (!wanted.equals(levels)) {
            Map<String, Level> changes = new HashMap<>();
            levels.keySet().forEach(logger -> changes.put(logger, null));
            wanted.forEach((logger, level) -> changes.put(logger, Level.valueOf(level)));
            QUIET_LOGGERS.forEach(logger -> changes.put(logger, Level.WARN));
            Configurator.setLevel(changes);
            levels = wanted;
        }
    }

    @Override
    public void append(LogEvent event) {
        String job = Objects.toString(event.getContextData().getValue(LoggingContext.CONNECTOR_CONTEXT), "");
        String trace = event.getThrown() == null ? "" : "\n" + Utils.stackTrace(event.getThrown());
        String level = switch (event.getLevel().getStandardLevel()) {
            case OFF, FATAL -> "ERROR";
            case ALL -> "TRACE";
            default -> event.getLevel().getStandardLevel().name();
        };
        send(level, String.valueOf(event.getLoggerName()), job + event.getMessage().getFormattedMessage() + trace);
    }

    private void send(String level, String logger, String message) {
        if (!message.isBlank()) {
            channel.send("log", Map.of("level", level, "logger", logger, "message", secrets.redact(message).stripTrailing()));
        }
    }

    /** Keeps each print in one piece, so that a provided value with several lines is recognized. */
    private PrintStream printStream(String level, String logger) {
        var lines = new ByteArrayOutputStream() {
            @Override
            public synchronized void flush() {
                if (count >= LINE_BYTES_MAX || count > 0 && buf[count - 1] == '\n') {
                    if (LogManager.getLogger(logger).isEnabled(Level.valueOf(level))) {
                        send(level, logger, toString(StandardCharsets.UTF_8));
                    }
                    reset();
                }
            }
        };
        return new PrintStream(lines, true, StandardCharsets.UTF_8);
    }
}
