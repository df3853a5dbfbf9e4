package application;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.PropertyNamingStrategies;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.ser.std.ToStringSerializer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.springframework.boot.context.config.ConfigDataEnvironmentPostProcessor;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertySource;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.context.properties.source.IterableConfigurationPropertySource;
import org.springframework.boot.env.PropertiesPropertySourceLoader;
import org.springframework.boot.env.YamlPropertySourceLoader;
import org.springframework.core.env.AbstractEnvironment;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.PropertySource;
import org.springframework.core.env.SystemEnvironmentPropertySource;
import org.springframework.core.io.FileSystemResource;
import org.springframework.util.unit.DataSize;

/** Loads and binds contents as an application does. The first file has the cases, the second gets the results. */
public class Binding {
    public record Layer(String type, String content) {}

    public record Case(List<Layer> layers, Map<String, Object> environment, boolean typed) {}

    public enum Mode { READ_ONLY, FAST, OFF }

    public record Pool(Long maxSize, Duration idleTime, String userName, List<String> hostNames) {}

    public record Shop(
            String displayName, Long itemCount, Double feeRate, Boolean openNow, Duration readTimeout,
            DataSize maxUpload, Mode workMode, List<String> tags, List<Long> openPorts, Pool mainPool,
            List<Pool> sparePools, Map<String, String> logLevels, Map<String, Pool> namedPools,
            Map<String, List<String>> roleUsers) {}

    private static final Map<String, Bindable<?>> TYPES = Map.of(
            "text", Bindable.of(String.class), "integer", Bindable.of(Long.class), "float", Bindable.of(Double.class),
            "boolean", Bindable.of(Boolean.class), "duration", Bindable.of(Duration.class),
            "size", Bindable.of(DataSize.class), "list", Bindable.listOf(String.class));

    public static void main(String[] arguments) throws IOException {
        ObjectMapper json = new ObjectMapper()
                .setPropertyNamingStrategy(PropertyNamingStrategies.SNAKE_CASE)
                .registerModule(new SimpleModule()
                        .addSerializer(Duration.class, ToStringSerializer.instance)
                        .addSerializer(DataSize.class, ToStringSerializer.instance));
        List<Object> results = new ArrayList<>();
        for (Case each : json.readValue(Path.of(arguments[0]).toFile(), Case[].class)) {
            try {
                ConfigurableEnvironment environment = load(each);
                Binder binder = Binder.get(environment);
                results.add(each.typed()
                        ? Map.of("shop", binder.bindOrCreate("my-shop", Shop.class))
                        : Map.of("properties", bindEach(environment, binder)));
            } catch (RuntimeException error) {
                results.add(Map.of("error", error.toString()));
            }
        }
        json.writeValue(Path.of(arguments[1]).toFile(), results);
    }

    private static ConfigurableEnvironment load(Case given) throws IOException {
        List<String> locations = new ArrayList<>();
        for (Layer layer : given.layers()) {
            Path file = Path.of("layer" + locations.size() + "." + layer.type());
            boolean isYaml = layer.type().equals("yaml");
            Files.writeString(file, isYaml ? layer.content() : escape(layer.content()), UTF_8);
            var loader = isYaml ? new YamlPropertySourceLoader() : new PropertiesPropertySourceLoader();
            refuseImports(loader.load("layer", new FileSystemResource(file)));
            locations.add("file:" + file);
        }
        ConfigurableEnvironment environment = new AbstractEnvironment() {};
        environment.getPropertySources()
                .addLast(new SystemEnvironmentPropertySource("systemEnvironment", given.environment()));
        environment.getPropertySources()
                .addLast(new MapPropertySource("case", Map.of("spring.config.location", String.join(",", locations))));
        ConfigurationPropertySources.attach(environment);
        ConfigDataEnvironmentPostProcessor.applyTo(environment);
        return environment;
    }

    /** Spring Boot reads properties as Latin-1, so Spring Cloud Alibaba escapes the contents of a server. */
    private static String escape(String text) {
        return text.chars()
                .mapToObj(each -> each < 128 ? Character.toString(each) : String.format("\\u%04x", each))
                .collect(Collectors.joining());
    }

    /** Spring would open the files and servers that a content names. */
    private static void refuseImports(List<PropertySource<?>> documents) {
        ConfigurationPropertyName imports = ConfigurationPropertyName.of("spring.config.import");
        for (ConfigurationPropertyName name : listNames(documents)) {
            if (imports.equals(name) || imports.isAncestorOf(name)) {
                throw new IllegalArgumentException("the content has imports");
            }
        }
    }

    private static List<ConfigurationPropertyName> listNames(List<PropertySource<?>> documents) {
        List<ConfigurationPropertyName> names = new ArrayList<>();
        for (ConfigurationPropertySource source : ConfigurationPropertySources.from(documents)) {
            ((IterableConfigurationPropertySource) source).forEach(names::add);
        }
        return names;
    }

    /** Leaves out the items of a list that another document replaces. The documents begin with the strongest. */
    private static List<ConfigurationPropertyName> listEffectiveNames(List<PropertySource<?>> documents) {
        List<ConfigurationPropertyName> names = new ArrayList<>();
        Map<ConfigurationPropertyName, Integer> owners = new LinkedHashMap<>();
        for (int number = 0; number < documents.size(); number++) {
            for (ConfigurationPropertyName name : listNames(documents.subList(number, number + 1))) {
                int size = 0;
                while (size < name.getNumberOfElements() && !name.isNumericIndex(size)) {
                    size++;
                }
                owners.putIfAbsent(name.chop(size), number);
                if (owners.get(name.chop(size)) == number) {
                    names.add(name);
                }
            }
        }
        return names;
    }

    /** Returns the steps of each property, and its value for each type that takes it. */
    private static List<Object> bindEach(ConfigurableEnvironment environment, Binder binder) {
        List<Object> properties = new ArrayList<>();
        var documents = environment.getPropertySources().stream().filter(each -> each.getName().contains("layer"));
        for (ConfigurationPropertyName name : listEffectiveNames(documents.toList())) {
            List<Object> steps = new ArrayList<>();
            for (int i = 0; i < name.getNumberOfElements(); i++) {
                String step = name.getElement(i, ConfigurationPropertyName.Form.ORIGINAL);
                steps.add(name.isNumericIndex(i) ? (Object) Long.valueOf(step) : step);
            }
            Map<String, Object> values = new LinkedHashMap<>();
            TYPES.forEach((type, target) -> {
                try {
                    binder.bind(name, target).ifBound(value -> values.put(type, value));
                } catch (RuntimeException error) {
                    values.remove(type);
                }
            });
            properties.add(Map.of("steps", steps, "values", values));
        }
        return properties;
    }
}
