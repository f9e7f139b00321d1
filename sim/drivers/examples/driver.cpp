// An example C++ driver with Asio. Replace the client with your library and keep the rest.
#include <iostream>
#include <map>
#include <optional>
#include <random>
#include <sstream>
#include <thread>
#include <utility>

#include <asio.hpp>
#include <openssl/evp.h>
#include <openssl/sha.h>

using asio::awaitable, asio::use_awaitable, asio::ip::tcp, std::string;

asio::io_context io;

struct Reply {
    char op = 0; // 0 if no reply matches the request
    uint64_t token = 0;
};

// Client is a minimal lock client that opens a new connection to a single node for each call.
class Client {
public:
    Client(string secret, string addr) : secret(secret) {
        string host = addr.substr(0, addr.rfind(':')), port = addr.substr(host.size() + 1);
        if (host.starts_with('[')) host = host.substr(1, host.size() - 2);
        node = tcp::endpoint(asio::ip::make_address(host), std::stoi(port));
    }

    awaitable<Reply> acquire(string key, int wait, int lease) {
        if (key.size() > 128 || std::max(wait, lease) > 0xffff) throw std::invalid_argument("too long");
        return exchange("A" + big_endian(wait, 2) + big_endian(lease, 2), owners(), key, wait);
    }

    awaitable<Reply> release(string key, uint64_t token) { return exchange("R", token, key, 0); }

private:
    string secret;
    tcp::endpoint node;
    std::mt19937_64 owners{std::random_device{}()};

    awaitable<Reply> exchange(string head, uint64_t id, string key, int wait) {
        string echo = big_endian(id, 8) + key + "\n"; // request suffix, echoed in the reply
        auto socket = std::make_shared<tcp::socket>(io);
        asio::steady_timer timer(io, std::chrono::seconds(wait + 2));
        timer.async_wait([socket](auto) { socket->close(); }); // This also runs when the timer is destroyed.
        co_await socket->async_connect(node, use_awaitable);

        string challenge = co_await read_line(*socket);
        string request = digest(secret + challenge.substr(challenge.find(' ') + 1)) + "\n" + head + echo;
        co_await asio::async_write(*socket, asio::buffer(request), use_awaitable);

        string op = "\n";
        while (op == "\n") op = co_await read(*socket, 1); // A lone line feed is a keep-alive.
        if (op.find_first_of(head[0] == 'A' ? "ATB" : "RN") != 0) co_return Reply{};
        string token = co_await read(*socket, op == "A" ? 8 : 0);
        string end = co_await read(*socket, echo.size());
        Reply reply{op[0]};
        for (unsigned char byte : token) reply.token = reply.token << 8 | byte;
        if (op == "A" && reply.token == 0) co_return Reply{};
        co_return end == echo ? reply : Reply{};
    }

    static awaitable<string> read(tcp::socket &socket, size_t size) {
        string bytes(size, 0);
        co_await asio::async_read(socket, asio::buffer(bytes), use_awaitable);
        co_return bytes;
    }

    static awaitable<string> read_line(tcp::socket &socket) {
        string line;
        while (!line.ends_with('\n')) line += co_await read(socket, 1);
        line.pop_back();
        co_return line;
    }

    static string big_endian(uint64_t number, int size) {
        string bytes;
        while (size--) bytes += char(number >> 8 * size);
        return bytes;
    }

    static string digest(string text) {
        unsigned char sum[32], base64[45];
        EVP_EncodeBlock(base64, SHA256((unsigned char *)text.data(), text.size(), sum), sizeof sum);
        string url((char *)base64, 43);
        for (char &c : url) c = c == '+' ? '-' : c == '/' ? '_' : c;
        return url;
    }
};

std::optional<Client> client;
std::map<string, std::pair<string, uint64_t>> grants; // acquire operation ID -> (key, token)
const std::map<char, string> outcomes{{'T', "timed-out"}, {'B', "busy"}, {'R', "released"}, {'N', "not-found"}};

awaitable<void> handle_command(string line) {
    string verb, op, argument, outcome = "indeterminate";
    int wait = 0, lease = 0;
    std::istringstream(line) >> verb >> op >> argument >> wait >> lease;
    if (verb == "new") {
        client.emplace(op == "-" ? "" : op, argument);
        co_return;
    }

    try {
        Reply reply;
        if (verb == "acquire") reply = co_await client->acquire(argument, wait, lease);
        else reply = co_await client->release(grants.at(argument).first, grants.at(argument).second);
        if (outcomes.contains(reply.op)) outcome = outcomes.at(reply.op);
        if (reply.op == 'A') {
            grants[op] = {argument, reply.token};
            outcome = "granted " + std::to_string(reply.token);
        }
    } catch (std::invalid_argument &e) {
        outcome = string("refused ") + e.what();
    } catch (std::system_error &e) {
        std::cerr << e.what() << "\n";
    } catch (std::exception &e) {
        outcome = string("crashed ") + e.what();
    }
    std::cout << "ret " + op + " " + outcome + "\n" << std::flush;
}

int main() {
    std::cout << "ready wire=0.3" << std::endl;
    auto busy = asio::make_work_guard(io);
    std::jthread loop([] { io.run(); });
    for (string line; std::getline(std::cin, line);) asio::co_spawn(io, handle_command(line), asio::detached);
    io.stop();
}
