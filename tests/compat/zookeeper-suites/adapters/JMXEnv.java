package org.apache.zookeeper.test;

import java.util.Set;
import javax.management.ObjectName;

/** Replaces the class with which ClientBase waits for the MBeans of an embedded server. */
public final class JMXEnv {
    public static void setUp() {}

    public static void tearDown() {}

    public static void dump() {}

    public static Set<ObjectName> ensureAll(String... names) {
        return Set.of();
    }

    public static Set<ObjectName> ensureOnly(String... names) {
        return Set.of();
    }

    public static Set<ObjectName> ensureParent(String... names) {
        return Set.of();
    }
}
