# Kafka's tool prints the configurations of a topic by a hash table of their names; ours by name.
s/(Configs: .*)(flush.messages=[0-9]+),(.*)/\1\3,\2/
s/(Configs: )(cleanup.policy=compact,delete),(min.insync.replicas=1),/\1\3,\2,/
# A warning of our own about topics that look like a slip.
/^  2\| WARN topic [^ ]+ does not exist /d
# Advice, in words of our own.
s/(execute option is missing\.) .*/\1/
s/(according to ISO8601 format); write it as .*/\1/
s/(ListTransactions request sent to broker 1 failed).*/\1/
# The line and field of an error in a JSON file, on standard error.
/^  2\| The error is at line /d
# The place where a text is no JSON.
s/(is not a valid JSON): .*/\1/
# The stack trace that Kafka's tool prints behind the error, which begins with what the error said.
/^  Error: Executing (consumer|share) group command failed due to /{n;/^  2\| (java|org\.apache)\./d}
# Without a release, our tool shows the one at which a new cluster of Klamm begins: 4.3.
/^> kafka-features version-mapping$/,/streams\.version/{s/=33 \(4\.4-IV2\)/=30 (4.3-IV0)/;s/(share\.version=)2/\11/;}
# The order of Kafka 4.3.
s/(must be one of )broker-loggers, (.*, groups)/\1\2, broker-loggers/
# Our consumer writes these in the first version of its protocol, which has less in it.
s/"(subscription|assignment)":"[^"]*"/"\1":"<bytes>"/g
# Kafka's tools guess at options that were meant.
/^  2\| Did you mean:$/{N;d;}
# Our tools complain under the names that they are called by.
s/^(  2\| )(verifiable-[a-z]+: error: )/\1kafka-\2/
# The stack trace that Kafka's tools print behind an error begins with what the error said.
$!N
/^  Error: (.*)\n  [A-Za-z.]+: \1$/s/\n.*//
/^  2\| (.*)\n  2\| [A-Za-z.]+: \1$/s/\n.*//
P
D
