import io.grpc.CallOptions;
import io.grpc.ManagedChannelBuilder;
import io.grpc.MethodDescriptor;
import io.grpc.stub.ClientCalls;
import java.io.ByteArrayInputStream;
import java.io.InputStream;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.sql.DriverManager;
import java.sql.SQLException;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.Jedis;

/** Makes five calls with one library, each on a new connection. The arguments are in libraries.py. */
public record Client(String library, String address, String password, String text) {
  void callRedis() {
    var config = DefaultJedisClientConfig.builder().password(password.isEmpty() ? null : password).build();
    try (var client = new Jedis(HostAndPort.from(address), config)) {
      var transaction = client.multi();
      transaction.lpush(text, "1");
      transaction.exec();
    }
  }

  void callSql(String url) throws SQLException {
    try (var connection = DriverManager.getConnection(url, "app", password)) {
      connection.setAutoCommit(false);
      try (var statement = connection.prepareStatement(text)) {
        statement.setInt(1, 1);
        statement.execute();
        connection.commit();
      } catch (SQLException error) {
        connection.rollback();
        throw error;
      }
    }
  }

  void callHttp() throws Exception {
    var request = HttpRequest.newBuilder(URI.create("http://" + address + text)).build();
    int status = HttpClient.newHttpClient().send(request, HttpResponse.BodyHandlers.discarding()).statusCode();
    if (status != 200) throw new Exception("status " + status);
  }

  record Bytes() implements MethodDescriptor.Marshaller<InputStream> {
    public InputStream stream(InputStream value) {
      return value;
    }

    public InputStream parse(InputStream stream) {
      return stream;
    }
  }

  void callGrpc() {
    var method = MethodDescriptor.newBuilder(new Bytes(), new Bytes()).setType(MethodDescriptor.MethodType.UNARY).setFullMethodName("s/m");
    var channel = ManagedChannelBuilder.forTarget(address).usePlaintext().build();
    ClientCalls.blockingUnaryCall(channel, method.build(), CallOptions.DEFAULT, new ByteArrayInputStream(text.getBytes()));
    channel.shutdown();
  }

  void call() throws Exception {
    switch (library) {
      case "Jedis" -> callRedis();
      case "pgJDBC" -> callSql("jdbc:postgresql://" + address + "/postgres?sslmode=disable");
      case "Connector/J" -> callSql("jdbc:mysql://" + address + "/app?sslMode=DISABLED");
      case "grpc-java" -> callGrpc();
      default -> callHttp();
    }
  }

  public static void main(String[] arguments) {
    var client = new Client(arguments[0], arguments[1] + ":" + arguments[2], arguments[3], arguments[4]);
    for (int i = 0; i < 5; ++i) {
      try {
        client.call();
        System.out.println("succeeded");
      } catch (Exception error) {
        System.out.println("failed: " + error);
      }
    }
  }
}
