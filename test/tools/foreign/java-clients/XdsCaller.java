import io.grpc.CallOptions;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.MetadataUtils;
import java.io.ByteArrayInputStream;
import java.io.InputStream;
import java.util.Scanner;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;

/** Does with grpc-java what xds-client/main.go does. */
public class XdsCaller {
  static class Text implements MethodDescriptor.Marshaller<String> {
    public InputStream stream(String text) {
      return new ByteArrayInputStream(text.getBytes());
    }

    public String parse(InputStream bytes) {
      return new Scanner(bytes).nextLine();
    }
  }

  static final MethodDescriptor<String, String> WHO =
      MethodDescriptor.newBuilder(new Text(), new Text())
          .setType(MethodDescriptor.MethodType.UNARY)
          .setFullMethodName("shop.Orders/Who")
          .build();

  static final AtomicLong burst = new AtomicLong();

  static void call(String target, boolean isFirst, boolean isRepetition) {
    var parts = target.split("#");
    var headers = new Metadata();
    if (parts.length > 1) headers.put(Metadata.Key.of(parts[1], Metadata.ASCII_STRING_MARSHALLER), "1");
    var channel =
        Grpc.newChannelBuilder(parts[0], InsecureChannelCredentials.create())
            .intercept(MetadataUtils.newAttachHeadersInterceptor(headers))
            .build();
    while (true) {
      String answer;
      try {
        var options = CallOptions.DEFAULT.withDeadlineAfter(60, TimeUnit.SECONDS);
        answer = ClientCalls.blockingUnaryCall(channel, WHO, options, "");
      } catch (StatusRuntimeException error) {
        answer = "! " + error.getStatus().getCode().value() + " " + error.getMessage().replace('\n', ' ');
      }
      System.out.println(target + " " + answer);
      while (!isFirst || burst.decrementAndGet() < 0) {
        LockSupport.parkNanos(20_000_000);
        if (!isRepetition) break;
      }
    }
  }

  public static void main(String[] targets) {
    for (int i = 0; i < targets.length; i++) {
      var target = targets[i];
      var isFirst = target.equals(targets[0]);
      var isRepetition = isFirst && i > 0;
      new Thread(() -> call(target, isFirst, isRepetition)).start();
    }
    for (var input = new Scanner(System.in); input.hasNextLong(); ) burst.set(input.nextLong());
  }
}
