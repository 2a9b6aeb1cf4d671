import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandler.Sharable;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.handler.codec.http2.DefaultHttp2Headers;
import io.netty.handler.codec.http2.DefaultHttp2HeadersFrame;
import io.netty.handler.codec.http2.Http2FrameCodecBuilder;
import io.netty.handler.codec.http2.Http2HeadersFrame;
import io.netty.handler.codec.http2.Http2MultiplexHandler;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;

/** Holds every request, and prints how many it has got, until one for `/open` comes. It has Netty's default settings of HTTP/2. */
@Sharable
public class NettyGate extends SimpleChannelInboundHandler<Http2HeadersFrame> {
  private final List<Channel> held = new ArrayList<>();

  @Override
  protected void channelRead0(ChannelHandlerContext context, Http2HeadersFrame request) {
    held.add(context.channel());
    IO.println("holds " + held.size() + ".");
    if (!"/open".contentEquals(request.headers().path())) return;

    for (var stream : held)
      stream.writeAndFlush(new DefaultHttp2HeadersFrame(new DefaultHttp2Headers().status("200"), true));
  }

  public static void main(String[] args) throws Exception {
    var gate = new NettyGate();
    var connections =
        new ChannelInitializer<Channel>() {
          @Override
          protected void initChannel(Channel connection) {
            connection.pipeline().addLast(Http2FrameCodecBuilder.forServer().build(), new Http2MultiplexHandler(gate));
          }
        };
    var bootstrap = new ServerBootstrap().group(new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory()));
    var bound = bootstrap.channel(NioServerSocketChannel.class).childHandler(connections).bind("127.0.0.1", 0).sync();
    IO.println("port " + ((InetSocketAddress) bound.channel().localAddress()).getPort() + ".");
  }
}
