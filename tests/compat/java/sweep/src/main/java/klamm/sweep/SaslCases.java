package klamm.sweep;

import java.io.IOException;
import org.apache.kafka.common.protocol.ApiKeys;

/** SaslHandshake and SaslAuthenticate on listeners without SASL. The scenario `sasl` compares logins. */
final class SaslCases {
    private SaslCases() {
    }

    static void run(Sweep sweep) throws IOException {
        run(sweep, "");
        try (Sweep controller = sweep.controller()) {
            run(controller, "controller: ");
        }
    }

    private static void run(Sweep sweep, String at) throws IOException {
        for (int version : Main.versions(ApiKeys.SASL_HANDSHAKE)) {
            sweep.send(ApiKeys.SASL_HANDSHAKE, version, at + "PLAIN", Fields.of("mechanism", "PLAIN"));
            sweep.send(ApiKeys.SASL_HANDSHAKE, version, at + "no mechanism", Fields.of("mechanism", ""));
        }
        for (int version : Main.versions(ApiKeys.SASL_AUTHENTICATE)) {
            sweep.send(ApiKeys.SASL_AUTHENTICATE, version, at + "empty token", Fields.of());
        }
    }
}
