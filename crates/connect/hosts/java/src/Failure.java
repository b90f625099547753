package klamm.connect;

import com.fasterxml.jackson.annotation.JsonProperty;
import java.util.Objects;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.config.ConfigException;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.connect.runtime.rest.errors.BadRequestException;

/** An exception as the worker's error type. The kind {@code Config} prevents a restart, or means a bad request. */
record Failure(String kind, @JsonProperty("class") String className, String message) {
    private static final int CAUSES_MAX = 10;

    /** The failure of a job, with its stack trace. */
    static Failure ofJob(Throwable error, boolean isMisconfigured, Secrets secrets) {
        String name = error.getClass().getName();
        String trace = Utils.stackTrace(error).replaceFirst("^" + Pattern.quote(name) + "(: )?", "");
        return new Failure(isMisconfigured ? "Config" : "Failed", name, secrets.redact(trace + releaseHint(error)));
    }

    /** The failure of a request, with the message of Kafka's REST API. */
    static Failure ofRequest(Throwable error, Secrets secrets) {
        if ((error instanceof ExecutionException || error instanceof CompletionException) && error.getCause() != null) {
            return ofRequest(error.getCause(), secrets);
        }
        boolean isBadRequest = error instanceof BadRequestException || error instanceof ConfigException;
        String message = error instanceof KafkaException && error.getMessage() != null ? error.getMessage() : summary(error);
        return new Failure(isBadRequest ? "Config" : "Failed", error.getClass().getName(), secrets.redact(message));
    }

    /** The exception and its causes on one line. */
    static String summary(Throwable error) {
        return causes(error).map(Throwable::toString).collect(Collectors.joining("; caused by ")) + releaseHint(error);
    }

    /** The exception and its causes. */
    static Stream<Throwable> causes(Throwable error) {
        return Stream.iterate(error, Objects::nonNull, Throwable::getCause).limit(CAUSES_MAX);
    }

    /** Kafka's runtime is not a public API, so a future release may lack what this host calls. */
    private static String releaseHint(Throwable error) {
        boolean isMismatch = error instanceof LinkageError
            && String.valueOf(error.getMessage()).matches("(?s).*kafka.connect.(runtime|storage|util).*");
        return isMismatch
            ? "\nThis release of Kafka is not supported; set klamm.java.kafka.home to Kafka 4.3."
            : "";
    }
}
