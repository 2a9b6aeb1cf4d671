import io.grpc.CallOptions;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.MethodDescriptor;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ClientCalls;
import java.io.ByteArrayInputStream;
import java.io.InputStream;
import java.util.Scanner;
import java.util.concurrent.TimeUnit;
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

  static void call(String target) {
    var channel = Grpc.newChannelBuilder(target, InsecureChannelCredentials.create()).build();
    while (true) {
      String answer;
      try {
        var options = CallOptions.DEFAULT.withDeadlineAfter(60, TimeUnit.SECONDS);
        answer = ClientCalls.blockingUnaryCall(channel, WHO, options, "");
      } catch (StatusRuntimeException error) {
        answer = "! " + error.getStatus().getCode().value() + " " + error.getMessage().replace('\n', ' ');
      }
      System.out.println(target + " " + answer);
      LockSupport.parkNanos(20_000_000);
    }
  }

  public static void main(String[] targets) {
    for (var target : targets) new Thread(() -> call(target)).start();
  }
}
