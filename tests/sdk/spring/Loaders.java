package application;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.alibaba.cloud.nacos.parser.NacosDataParserHandler;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import org.springframework.boot.env.PropertiesPropertySourceLoader;
import org.springframework.boot.env.YamlPropertySourceLoader;
import org.springframework.core.env.EnumerablePropertySource;
import org.springframework.core.env.PropertySource;
import org.springframework.core.io.ByteArrayResource;

/**
 * Reads contents as applications do. Each line of the first file has a loader, a type and a content. Each line of the
 * second file gets the keys and values of that content in turn. Contents, keys and values are hexadecimal UTF-8.
 */
public class Loaders {
    private static final HexFormat HEX = HexFormat.of();

    public static void main(String[] arguments) throws IOException {
        List<String> results = new ArrayList<>();
        for (String line : Files.readAllLines(Path.of(arguments[0]))) {
            String[] words = line.split(",");
            List<String> texts = new ArrayList<>();
            try {
                for (PropertySource<?> source : load(words[0], words[1], HEX.parseHex(words[2]))) {
                    for (String name : ((EnumerablePropertySource<?>) source).getPropertyNames()) {
                        texts.addAll(List.of(name, String.valueOf(source.getProperty(name))));
                    }
                }
            } catch (IOException | RuntimeException error) {
                texts = List.of("error", error.toString());
            }
            results.add(String.join(",", texts.stream().map(text -> HEX.formatHex(text.getBytes(UTF_8))).toList()));
        }
        Files.write(Path.of(arguments[1]), results);
    }

    private static List<PropertySource<?>> load(String loader, String type, byte[] content) throws IOException {
        if (loader.equals("alibaba")) {
            return NacosDataParserHandler.getInstance().parseNacosData("a." + type, new String(content, UTF_8), type);
        }
        return (type.equals("yaml") ? new YamlPropertySourceLoader() : new PropertiesPropertySourceLoader())
                .load("a", new ByteArrayResource(content));
    }
}
