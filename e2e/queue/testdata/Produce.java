import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/** Commits one transaction and aborts another with each codec. The arguments are the brokers and the topic. */
class Produce {
    public static void main(String[] args) {
        for (String codec : List.of("none", "gzip", "snappy", "lz4", "zstd")) {
            Map<String, Object> settings = Map.of("bootstrap.servers", args[0], "transactional.id", args[1], "compression.type", codec);
            try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
                producer.initTransactions();
                for (String ending : List.of("committed", "aborted")) {
                    producer.beginTransaction();
                    for (int i = 0; i < 10; i++) {
                        String id = ending + "_" + codec + i;
                        producer.send(new ProducerRecord<>(args[1], id, "{\"id\":\"" + id + "\"}" + " ".repeat(2000)));
                    }
                    producer.flush();
                    if (ending.equals("committed")) {
                        producer.commitTransaction();
                    } else {
                        producer.abortTransaction();
                    }
                }
            }
        }
    }
}
