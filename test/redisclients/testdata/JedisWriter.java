// Writes for ever through the sentinels in its arguments, and prints the node of each write.
import java.io.FileInputStream;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.JedisSentinelPool;
import redis.clients.jedis.exceptions.JedisException;

public class JedisWriter {
  public static void main(String[] addresses) throws Exception {
    var master = DefaultJedisClientConfig.builder().socketTimeoutMillis(30000);
    var sentinel = DefaultJedisClientConfig.builder();
    if (!System.getenv("REDIS_CA").isEmpty()) {
      trust(System.getenv("REDIS_CA"));
      master.ssl(true).password(System.getenv("REDIS_TOKEN"));
      sentinel.ssl(true);
    }
    Set<HostAndPort> nodes = Stream.of(addresses).map(HostAndPort::from).collect(Collectors.toSet());
    var pool = new JedisSentinelPool("drystone", nodes, master.build(), sentinel.build());
    for (; ; Thread.sleep(50)) {
      try (Jedis jedis = pool.getResource()) {
        jedis.incr("jedis");
        System.out.println(jedis.info("raft").split("raft_node_id:")[1].split("\r")[0]);
      } catch (JedisException e) {
        // The pool has no master yet.
      }
    }
  }

  static void trust(String caFile) throws Exception {
    var store = KeyStore.getInstance("PKCS12");
    store.load(null, null);
    try (var pem = new FileInputStream(caFile)) {
      store.setCertificateEntry("ca", CertificateFactory.getInstance("X.509").generateCertificate(pem));
    }
    var trust = TrustManagerFactory.getInstance("PKIX");
    trust.init(store);
    var context = SSLContext.getInstance("TLS");
    context.init(null, trust.getTrustManagers(), null);
    SSLContext.setDefault(context);
  }
}
