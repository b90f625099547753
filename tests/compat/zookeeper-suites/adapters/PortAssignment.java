package org.apache.zookeeper;

import java.io.IOException;
import klamm.ServerProcess;

/** Replaces the class that gives ZooKeeper's tests their ports from a fixed range. */
public final class PortAssignment {
    public static int unique() throws IOException {
        return ServerProcess.freePort();
    }
}
