// An example C# driver. Replace the client with your library and keep the rest.
using System;
using System.Buffers.Binary;
using System.Buffers.Text;
using System.Collections.Concurrent;
using System.IO;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using System.Threading;
using System.Threading.Tasks;

Client client = null;
var grants = new ConcurrentDictionary<string, (string Key, ulong Token)>(); // keyed by the acquire's operation ID
Console.WriteLine("ready wire=0.3");
while (Console.ReadLine()?.Split(' ') is { } words)
{
    if (words[0] == "new") client = new Client(words[1] == "-" ? "" : words[1], IPEndPoint.Parse(words[2]));
    else _ = Task.Run(async () => Console.WriteLine($"ret {words[1]} {await Call(words)}"));
}

async Task<string> Call(string[] words)
{
    try
    {
        var (op, token) = words[0] == "acquire"
            ? await client.Acquire(words[2], int.Parse(words[3]), int.Parse(words[4]))
            : await client.Release(grants[words[2]].Key, grants[words[2]].Token);
        if (op == 'A') grants[words[1]] = (words[2], token);
        return op switch
        {
            'A' => $"granted {token}",
            'T' => "timed-out",
            'B' => "busy",
            'R' => "released",
            'N' => "not-found",
            _ => "indeterminate",
        };
    }
    catch (ArgumentOutOfRangeException e)
    {
        return $"refused {e.ParamName}";
    }
    catch (Exception e)
    {
        bool expected = e is IOException or SocketException or OperationCanceledException;
        return $"{(expected ? "indeterminate" : "crashed")} {e.GetType().Name}";
    }
}

// Client is a minimal lock client that opens a new connection to a single node for each call.
class Client(string secret, IPEndPoint addr)
{
    public Task<(char Op, ulong Token)> Acquire(string key, int wait, int lease)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(Encoding.UTF8.GetByteCount(key), 128, nameof(key));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(wait, 0xffff);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(lease, 0xffff);
        byte[] terms = [(byte)(wait >> 8), (byte)wait, (byte)(lease >> 8), (byte)lease];
        return Exchange([(byte)'A', .. terms, .. RandomNumberGenerator.GetBytes(8)], key, wait);
    }

    public Task<(char Op, ulong Token)> Release(string key, ulong token)
    {
        var header = new byte[8];
        BinaryPrimitives.WriteUInt64BigEndian(header, token);
        return Exchange([(byte)'R', .. header], key, 0);
    }

    async Task<(char Op, ulong Token)> Exchange(byte[] head, string key, int wait)
    {
        using var timer = new CancellationTokenSource(TimeSpan.FromSeconds(wait + 2));
        using var tcp = new TcpClient();
        await tcp.ConnectAsync(addr, timer.Token);
        var stream = tcp.GetStream();

        string nonce = (await ReadLine()).Split(' ', 2)[^1];
        byte[] digest = Base64Url.EncodeToUtf8(SHA256.HashData(Encoding.UTF8.GetBytes(secret + nonce)));
        byte[] tail = Encoding.UTF8.GetBytes(key + "\n");
        byte[] request = [.. digest, (byte)'\n', .. head, .. tail];
        byte[] echo = [.. head[^8..], .. tail]; // expected reply suffix
        await stream.WriteAsync(request, timer.Token);

        char op;
        do op = (char)(await Read(1))[0]; while (op == '\n'); // A lone line feed is a keep-alive.
        if (!(head[0] == 'A' ? "ATB" : "RN").Contains(op)) throw new IOException("no reply");
        ulong token = op == 'A' ? BinaryPrimitives.ReadUInt64BigEndian(await Read(8)) : 0;
        if (op == 'A' && token == 0) throw new IOException("invalid token");
        byte[] end = await Read(echo.Length);
        if (!end.SequenceEqual(echo)) throw new IOException("mismatched reply");
        return (op, token);

        async Task<byte[]> Read(int size)
        {
            var bytes = new byte[size];
            await stream.ReadExactlyAsync(bytes, timer.Token);
            return bytes;
        }

        async Task<string> ReadLine()
        {
            string line = "";
            for (char c; (c = (char)(await Read(1))[0]) != '\n';) line += c;
            return line;
        }
    }
}
