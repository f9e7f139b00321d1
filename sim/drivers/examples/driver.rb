# An example Ruby driver. Replace the client with your library and keep the rest.
require 'digest'
require 'socket'
require 'timeout'

# Client is a minimal lock client that opens a new connection to a single node for each call.
class Client
  REPLIES = { 'A' => 'ATB', 'R' => 'RN' }.freeze # valid reply ops for each request op

  def initialize(secret, addr)
    @secret = secret
    host, _, @port = addr.rpartition(':')
    @host = host.delete('[]')
  end

  def acquire(key, wait, lease)
    raise RangeError, 'too long' if key.bytesize > 128 || [wait, lease].max > 0xffff

    exchange(['A', wait, lease].pack('ann'), rand(2**64), key, wait)
  end

  def release(key, token) = exchange('R', token, key, 0)

  private

  # Sends a request and returns the reply's op and token, or nil if no matching reply arrives.
  def exchange(head, id, key, wait)
    echo = [id, key, "\n"].pack('Q>a*a') # request suffix, echoed in the reply
    Timeout.timeout(wait + 2) do
      TCPSocket.open(@host, @port) do |socket|
        nonce = socket.readline.chomp.split(' ', 2).last.to_s
        digest = Digest::SHA256.base64digest(@secret + nonce).tr('+/', '-_').delete('=')
        socket.write("#{digest}\n".b + head + echo)
        op = socket.readbyte.chr while op.nil? || op == "\n" # A lone line feed is a keep-alive.
        next unless REPLIES[head[0]].include?(op)

        token = socket.read(8)&.unpack1('Q>') if op == 'A'
        [op, token] if token != 0 && socket.read(echo.size) == echo
      end
    end
  rescue Timeout::Error, IOError, SystemCallError => e
    warn e.message
  end
end

OUTCOMES = { 'T' => 'timed-out', 'B' => 'busy', 'R' => 'released', 'N' => 'not-found' }.freeze
GRANTS = {} # keyed by the acquire's operation ID

def acquire(client, op, key, wait, lease)
  reply, token = client.acquire(key, wait.to_i, lease.to_i)
  return OUTCOMES.fetch(reply, 'indeterminate') unless reply == 'A'

  GRANTS[op] = [key, token]
  "granted #{token}"
rescue RangeError => e
  "refused #{e.message}"
end

def release(client, acquire_op)
  reply, = client.release(*GRANTS.fetch(acquire_op))
  OUTCOMES.fetch(reply, 'indeterminate')
end

client = nil
$stdout.sync = true
puts 'ready wire=0.3'
$stdin.binmode.each_line do |line|
  verb, op, *words = line.split
  next client = Client.new(op == '-' ? '' : op, words[0]) if verb == 'new'

  Thread.new do
    print "ret #{op} #{verb == 'acquire' ? acquire(client, op, *words) : release(client, *words)}\n"
  rescue StandardError => e
    print "ret #{op} crashed #{e.class}\n"
  end
end
