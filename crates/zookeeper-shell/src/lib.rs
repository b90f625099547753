//! ZooKeeper's command line.
