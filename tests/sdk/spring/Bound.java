package application;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.alibaba.cloud.nacos.parser.NacosDataParserHandler;
import java.io.IOException;
import java.math.BigDecimal;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.Stream;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.core.env.PropertySource;

/**
 * Binds one key of a content, as for a field of an application. Each line of the first file has a format, the type of
 * the field, the key and the content. Each line of the second file gets the bound texts: one, the items of a list, or
 * the keys and values of a map in turn. Keys, contents and texts are hexadecimal UTF-8, and each text ends in a comma.
 */
public class Bound {
    private static final HexFormat HEX = HexFormat.of();

    public static void main(String[] arguments) throws IOException {
        try (var lines = Files.lines(Path.of(arguments[0]))) {
            Files.write(Path.of(arguments[1]), lines.map(line -> answer(line.split(","))).toList());
        }
    }

    private static String answer(String[] words) {
        List<String> texts;
        try {
            List<PropertySource<?>> sources = new ArrayList<>(
                    NacosDataParserHandler.getInstance().parseNacosData("a." + words[0], decode(words[3]), words[0]));
            Binder binder = new Binder(ConfigurationPropertySources.from(sources));
            texts = bind(binder, ConfigurationPropertyName.adapt(decode(words[2]), '.'), words[1]);
        } catch (IOException | RuntimeException error) {
            texts = List.of("error", error.toString());
        }
        return String.join("", texts.stream().map(text -> HEX.formatHex(text.getBytes(UTF_8)) + ",").toList());
    }

    private static List<String> bind(Binder binder, ConfigurationPropertyName name, String type) {
        return switch (type) {
            case "boolean" -> List.of(binder.bind(name, Bindable.of(Boolean.class)).get().toString());
            case "number" -> List.of(binder.bind(name, Bindable.of(BigDecimal.class)).get().toString());
            case "list" -> binder.bind(name, Bindable.listOf(String.class)).get();
            case "map" -> binder.bind(name, Bindable.mapOf(String.class, String.class)).get().entrySet().stream()
                    .flatMap(entry -> Stream.of(entry.getKey(), entry.getValue()))
                    .toList();
            default -> List.of(binder.bind(name, Bindable.of(String.class)).get());
        };
    }

    private static String decode(String word) {
        return new String(HEX.parseHex(word), UTF_8);
    }
}
