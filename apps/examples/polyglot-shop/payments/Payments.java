import com.google.protobuf.Int64Value;
import com.google.protobuf.StringValue;
import io.grpc.Grpc;
import io.grpc.InsecureServerCredentials;
import io.grpc.MethodDescriptor;
import io.grpc.ServerServiceDefinition;
import io.grpc.protobuf.ProtoUtils;
import io.grpc.stub.ServerCalls;
import io.grpc.stub.StreamObserver;

/** Takes payments over gRPC. Its messages are protobuf's own wrappers, so there is no code to generate. */
public class Payments {
  static final MethodDescriptor<Int64Value, StringValue> CHARGE =
      MethodDescriptor.newBuilder(
              ProtoUtils.marshaller(Int64Value.getDefaultInstance()),
              ProtoUtils.marshaller(StringValue.getDefaultInstance()))
          .setType(MethodDescriptor.MethodType.UNARY)
          .setFullMethodName("shop.Payments/Charge")
          .build();

  static void charge(Int64Value cents, StreamObserver<StringValue> receipt) {
    receipt.onNext(StringValue.of(cents.getValue() + " cents paid to process " + ProcessHandle.current().pid()));
    receipt.onCompleted();
  }

  public static void main(String[] args) throws Exception {
    var service =
        ServerServiceDefinition.builder("shop.Payments")
            .addMethod(CHARGE, ServerCalls.asyncUnaryCall(Payments::charge))
            .build();
    var server =
        Grpc.newServerBuilderForPort(Integer.parseInt(System.getenv("PORT")), InsecureServerCredentials.create())
            .addService(service)
            .build();
    server.start().awaitTermination();
  }
}
