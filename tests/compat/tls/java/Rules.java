import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.apache.kafka.common.security.ssl.SslPrincipalMapper;

/** Generates values of ssl.principal.mapping.rules, and gives them to Kafka's mapper. */
final class Rules {
    private static final String INVALID = "invalid";
    private static final List<String> NAMES = List.of(
            "CN=Kate,OU=Users,O=Org", "CN=kate", "CN=\u212aate", "CN=J\u00dcRGEN", "CN=a-1.b_c", "CN=\u0661",
            "CN=a b", "CN=a\u00a0b", "CN=a\u2028b", "CN=a\\,b/<c>");
    private static final List<String> VALUES = List.of(
            ".*", ".*?", "(?s).*", "(?d).*", "[^,]+", "\\w+", "\\W+", "\\d+", "\\S+", "a\\sb", "a\\hb", "[\\w-.]+",
            "[^\\w]+", "\\p{Alpha}+", "\\p{L}+", "[[:alpha:]]+", "[a-z&&[^k]]+", "\\Qa-1.b\\E.*", ".*\\/\\<c\\>",
            "(?i)kate", "(?i)[a-z]+", "(?i)[^k]+", "(?i:\\x4b)ate", "(?i)k(?-i)ATE", "(?i)\\p{Upper}+",
            "(?i)j\u00fcrgen", "(?iu)j\u00fcrgen", "(?x) k a t e ", "J\\u00dcRGEN");
    private static final List<String> REPLACEMENTS = List.of(
            "", "$0", "$1_$2", "$12", "$01", "$3", "$1@$3", "$3$4", "\\$1", "\\$3", "${name}", "${other}", "$", "$x", "\\/\\\\");
    private static final List<String> LISTS = List.of(
            "", "DEFAULT", " DEFAULT , ", ",,DEFAULT", "default", "DEFAULTS", "DEFAULT DEFAULT", "RULE:a/b", "RULE:(/b/",
            "RULE:.*/x/", "RULE:(.*)/$1@realm/", "RULE:^.*$/x/", "RULE:CN=(.*?)/$1/", "RULE:.*?/-/", "RULE:C|CN=.*/x/",
            "RULE:CN=.*/$1/", "RULE:CN=(.*)/$1/L", "RULE:CN=(.*)/$1/U ,DEFAULT", "RULE:CN=(.*)/$1/l", "RULE:CN=(.*)/$1/LU",
            "RULE:CN=(.*)/$1//L", "RULE:CN=x/y/,RULE:^CN=(.*?),OU=Users,.*$/$1/", "RULE:CN=x/y/ DEFAULT", "RULE:CN=x/y/",
            "RULE:CN=(.*)/$/,DEFAULT", "RULE:CN=x/$/,DEFAULT", "RULE:CN=a{/b/");
    /** Klamm matches in linear time, and refuses these. */
    private static final List<String> BACKTRACKING = List.of("(?!admin).*", "(?>.*)", "(.)\\2?.*");

    final Table table = new Table("rules", "name");

    Rules() {
        for (String value : VALUES) {
            NAMES.forEach(name -> add("RULE:^CN=(" + value + ")(,OU=.*)?$/$1/L,DEFAULT", name, false));
        }
        List<String> lists = new ArrayList<>(LISTS);
        REPLACEMENTS.forEach(replacement -> lists.add("RULE:^CN=(?<name>[^,]*)(,.*)?$/" + replacement + "/"));
        lists.forEach(rules -> NAMES.subList(0, 2).forEach(name -> add(rules, name, false)));
        BACKTRACKING.forEach(value -> add("RULE:^CN=(" + value + ")$/$1/", "CN=kate", true));
        add("RULE:^CN=(.*+)$/$1/", "CN=kate", false);
        add("RULE:CN=(?P<a>.*)/$1/", "CN=kate", false);
    }

    private void add(String rules, String name, boolean isRefused) {
        String verdict = verdict(rules, name);
        table.add(verdict, isRefused ? INVALID : verdict, rules, name);
    }

    private static String verdict(String rules, String name) {
        SslPrincipalMapper mapper;
        try {
            mapper = SslPrincipalMapper.fromRules(rules);
        } catch (IllegalArgumentException malformed) {
            return INVALID;
        }
        try {
            return "User:" + mapper.getName(name);
        } catch (IOException | RuntimeException failure) {
            return Table.REJECTED;
        }
    }
}
