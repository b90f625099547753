package klamm;

import java.io.PrintStream;
import java.nio.file.Path;
import java.util.List;
import java.util.Properties;
import java.util.Scanner;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.security.auth.login.Configuration;
import org.junit.platform.engine.FilterResult;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.TestSource;
import org.junit.platform.engine.discovery.ClassNameFilter;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.Launcher;
import org.junit.platform.launcher.PostDiscoveryFilter;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.TestPlan;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/** Runs JUnit tests: Runner PACKAGE JAR... worker.py describes the input and the output. */
public final class Runner implements TestExecutionListener {
    private final PrintStream output = System.out;
    private final Launcher launcher = LauncherFactory.create();
    private final String prefix;
    private TestPlan plan;

    private Runner(String prefix) {
        this.prefix = prefix;
    }

    public static void main(String[] arguments) {
        var runner = new Runner(arguments[0] + ".");
        var jars = Stream.of(arguments).skip(1).map(Path::of).collect(Collectors.toSet());
        var input = new Scanner(System.in);
        System.setOut(System.err);
        while (input.hasNext()) {
            var command = input.next();
            var words = List.of(input.nextLine().trim().split(" "));
            if (command.equals("list")) {
                runner.list(jars, words);
            } else {
                runner.run(words);
            }
            runner.output.println("end");
        }
        System.exit(0);
    }

    private void list(Set<Path> jars, List<String> patterns) {
        var expression = prefix + "(" + String.join("|", patterns).replace("*", ".*") + ")";
        plan = launcher.discover(LauncherDiscoveryRequestBuilder.request()
                .selectors(DiscoverySelectors.selectClasspathRoots(jars))
                .filters(ClassNameFilter.includeClassNamePatterns(expression))
                .build());
        plan.getRoots().forEach(root -> send("found", root, ""));
    }

    /** Runs tests of one class, and then restores the system properties and JAAS. */
    private void run(List<String> names) {
        PostDiscoveryFilter filter =
                test -> FilterResult.includedIf(test.getSource().map(this::name).filter(names::contains).isPresent());
        var properties = (Properties) System.getProperties().clone();
        plan = launcher.discover(LauncherDiscoveryRequestBuilder.request()
                .selectors(DiscoverySelectors.selectClass(prefix + names.get(0).split("#")[0]))
                .filters(filter)
                .build());
        launcher.execute(plan, this);
        System.setProperties(properties);
        Configuration.setConfiguration(null);
        ProcessHandle.current().children().forEach(ProcessHandle::destroyForcibly);
    }

    @Override
    public void executionStarted(TestIdentifier test) {
        test.getSource().map(this::name).ifPresent(name -> System.err.println("=== " + name));
        ServerProcess.hasStarted = false;
    }

    @Override
    public void executionSkipped(TestIdentifier test, String reason) {
        send("skipped", test, reason);
    }

    @Override
    public void executionFinished(TestIdentifier test, TestExecutionResult result) {
        result.getThrowable().ifPresent(Throwable::printStackTrace);
        var message = result.getThrowable().map(Throwable::toString).orElse("");
        switch (result.getStatus()) {
            case FAILED -> send("failed", test, message);
            case ABORTED -> send("skipped", test, message);
            case SUCCESSFUL -> {
                if (test.isTest()) {
                    boolean isApache = System.getProperty("suite.server").isEmpty();
                    send(isApache || ServerProcess.hasStarted ? "passed" : "serverless", test, "");
                }
            }
        }
    }

    /** The outcome of a class applies to all its tests. */
    private void send(String outcome, TestIdentifier test, String message) {
        test.getSource().map(this::name).ifPresentOrElse(
                name -> output.println(outcome + " " + name + " " + message.replaceAll("\\s+", " ")),
                () -> plan.getChildren(test).forEach(child -> send(outcome, child, message)));
    }

    private String name(TestSource source) {
        return source instanceof MethodSource method
                ? method.getClassName().substring(prefix.length()) + "#" + method.getMethodName()
                : null;
    }
}
