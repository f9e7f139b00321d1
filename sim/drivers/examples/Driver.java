import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.*;
import java.net.*;
import java.nio.ByteBuffer;
import java.nio.channels.*;
import java.security.*;
import java.util.*;
import java.util.concurrent.*;

/** An example Java driver. Replace the client with your library and keep the rest. */
public final class Driver {
    record Grant(String key, long token) {}

    static final Map<String, Grant> grants = new ConcurrentHashMap<>(); // keyed by the acquire's operation ID
    static Client client;

    public static void main(String[] args) throws IOException {
        var calls = Executors.newCachedThreadPool();
        var in = new BufferedReader(new InputStreamReader(System.in, UTF_8));
        System.out.println("ready wire=0.3");
        for (String line; (line = in.readLine()) != null; ) {
            String[] words = line.split(" ");
            if (words[0].equals("new")) client = new Client(words[1].equals("-") ? "" : words[1], words[2]);
            else calls.execute(() -> System.out.println("ret " + words[1] + " " + call(words)));
        }
        System.exit(0);
    }

    static String call(String[] words) {
        try {
            Client.Reply reply;
            if (words[0].equals("acquire")) {
                reply = client.acquire(words[2], Integer.parseInt(words[3]), Integer.parseInt(words[4]));
            } else {
                Grant grant = grants.get(words[2]);
                reply = client.release(grant.key, grant.token);
            }
            if (reply.op() == 'A') grants.put(words[1], new Grant(words[2], reply.token()));
            return switch (reply.op()) {
                case 'A' -> "granted " + Long.toUnsignedString(reply.token());
                case 'T' -> "timed-out";
                case 'B' -> "busy";
                case 'R' -> "released";
                case 'N' -> "not-found";
                default -> "indeterminate";
            };
        } catch (IllegalArgumentException e) {
            return "refused " + e.getMessage();
        } catch (IOException e) {
            return "indeterminate " + e.getClass().getSimpleName();
        } catch (Exception e) {
            return "crashed " + e;
        }
    }
}

/** A minimal lock client that opens a new connection to a single node for each call. */
record Client(String secret, String addr) {
    record Reply(int op, long token) {}

    static final ScheduledExecutorService timers = Executors.newScheduledThreadPool(1);
    static final SecureRandom owners = new SecureRandom();

    Reply acquire(String key, int wait, int lease) throws IOException, GeneralSecurityException {
        if (key.getBytes(UTF_8).length > 128) throw new IllegalArgumentException("the key is too long");
        if (Math.max(wait, lease) > 0xffff) throw new IllegalArgumentException("the wait or lease is too long");
        var head = ByteBuffer.allocate(5).put((byte) 'A').putShort((short) wait).putShort((short) lease);
        return exchange(head.array(), owners.nextLong(), key, wait);
    }

    Reply release(String key, long token) throws IOException, GeneralSecurityException {
        return exchange(new byte[] {'R'}, token, key, 0);
    }

    private Reply exchange(byte[] head, long id, String key, int wait) throws IOException, GeneralSecurityException {
        byte[] tail = (key + "\n").getBytes(UTF_8);
        byte[] echo = ByteBuffer.allocate(8 + tail.length).putLong(id).put(tail).array(); // echoed in the reply
        var channel = SocketChannel.open();
        var timer = timers.schedule(() -> { channel.close(); return null; }, wait + 2, TimeUnit.SECONDS);
        try (channel) {
            var node = URI.create("tcp://" + addr);
            channel.connect(new InetSocketAddress(node.getHost(), node.getPort()));
            var in = new DataInputStream(new BufferedInputStream(Channels.newInputStream(channel)));
            var out = new BufferedOutputStream(Channels.newOutputStream(channel));

            String nonce = readLine(in).replaceFirst("\\S* ", "");
            byte[] digest = MessageDigest.getInstance("SHA-256").digest((secret + nonce).getBytes(UTF_8));
            out.write(Base64.getUrlEncoder().withoutPadding().encode(digest));
            out.write('\n');
            out.write(head);
            out.write(echo);
            out.flush();

            int op;
            do op = in.readUnsignedByte(); while (op == '\n'); // A lone line feed is a keep-alive.
            if ((head[0] == 'A' ? "ATB" : "RN").indexOf(op) < 0) throw new ProtocolException("no reply");
            long token = op == 'A' ? in.readLong() : 0;
            if (op == 'A' && token == 0) throw new ProtocolException("invalid token");
            if (!Arrays.equals(in.readNBytes(echo.length), echo)) throw new ProtocolException("mismatched reply");
            return new Reply(op, token);
        } finally {
            timer.cancel(false);
        }
    }

    private static String readLine(DataInputStream in) throws IOException {
        var line = new StringBuilder();
        for (int c; (c = in.readUnsignedByte()) != '\n'; ) line.append((char) c);
        return line.toString();
    }
}
