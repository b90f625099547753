import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;

/** For each pair of lines, a writer and a reader: prints the text of each, and then the verdict. */
public class AvroOracle {
    public static void main(String[] arguments) throws Exception {
        var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        var out = new PrintStream(System.out, true, StandardCharsets.UTF_8);
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            Schema writer = parse(line);
            Schema reader = parse(in.readLine());
            out.println(writer + "\n" + reader + "\n" + isCompatible(reader, writer));
        }
    }

    static Schema parse(String text) {
        try {
            return new Schema.Parser().parse(text);
        } catch (RuntimeException | StackOverflowError invalid) {
            return null;
        }
    }

    /** A registry has only the text of the writer. */
    static boolean isCompatible(Schema reader, Schema writer) {
        try {
            var result = SchemaCompatibility.checkReaderWriterCompatibility(reader, parse(writer.toString()));
            return result.getType() == SchemaCompatibility.SchemaCompatibilityType.COMPATIBLE;
        } catch (RuntimeException ambiguous) {
            return false;
        }
    }
}
