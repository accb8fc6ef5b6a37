#include "tests/bench/https/client.h"

#include <algorithm>
#include <boost/asio/connect.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ssl.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/asio/write.hpp>
#include <boost/beast/core.hpp>
#include <boost/beast/http.hpp>
#include <boost/json.hpp>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <iterator>
#include <optional>
#include <vector>

#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/codec/yaml.h"

namespace kubus::bench {
namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;
namespace http = beast::http;
using boost::system::error_code;
using tcp = asio::ip::tcp;
using Socket = asio::basic_stream_socket<tcp, asio::io_context::executor_type>;
using ResponseParser = http::response_parser<http::buffer_body>;

constexpr size_t kPieceBytes = 64 << 10;
constexpr size_t kErrorBytes = 200;
// Every object has one in its metadata, and nothing else in a ConfigMap or Pod does.
constexpr std::string_view kObjectMark = R"("creationTimestamp":")";

[[noreturn]] void refuse(const std::string& path, const std::string& why) {
  std::fprintf(stderr, "%s: %s\n", path.c_str(), why.c_str());
  std::exit(1);
}

// Counts the objects of a JSON text that arrives in pieces.
class ObjectCounter {
 public:
  void reset() { kept_ = count_ = 0; }
  // Returns where to write the next piece.
  char* next() { return text_.data() + kept_; }
  void add(size_t bytes) {
    std::string_view text(text_.data(), kept_ + bytes);
    for (size_t at = 0; (at = text.find(kObjectMark, at)) != text.npos; at += kObjectMark.size())
      ++count_;
    // The mark may continue in the next piece.
    std::string_view rest =
        text.substr(text.size() - std::min(text.size(), kObjectMark.size() - 1));
    std::memmove(text_.data(), rest.data(), rest.size());
    kept_ = rest.size();
  }
  size_t count() const { return count_; }

 private:
  std::vector<char> text_ = std::vector<char>(kObjectMark.size() + kPieceBytes);
  size_t kept_ = 0, count_ = 0;
};

}  // namespace

ApiAccess read_kubeconfig(const std::string& path) {
  std::ifstream in(path);
  std::string text(std::istreambuf_iterator<char>(in), {});
  auto documents = codec::parse_yaml(text);
  if (!documents) refuse(path, documents.error().message);
  if (documents->empty()) refuse(path, "the file is missing or empty");
  try {
    const boost::json::value& config = documents->front().value;
    const auto& cluster = config.at("clusters").at(0).at("cluster");
    const auto& user = config.at("users").at(0).at("user");
    auto decoded = [&](const boost::json::value& in_base64) {
      auto bytes = codec::from_base64(in_base64.as_string());
      if (!bytes) refuse(path, "a certificate or key isn't valid base64");
      return std::string(as_text(*bytes));
    };
    std::string server(cluster.at("server").as_string());
    size_t host = server.find("//") + 2, port = server.rfind(':') + 1;
    return {.host = server.substr(host, port - 1 - host),
            .port = server.substr(port),
            .ca = decoded(cluster.at("certificate-authority-data")),
            .certificate = decoded(user.at("client-certificate-data")),
            .key = decoded(user.at("client-key-data"))};
  } catch (const std::exception& e) {
    refuse(path, std::string("not a kubeconfig of `kubus up`: ") + e.what());
  }
}

// The client shares the cores with what it measures, so it avoids Beast's streams and serializer,
// which take as long as the gateway does.
struct ApiClient::Impl {
  Impl(asio::io_context& l, const ApiAccess& a)
      : access(a), loop(l), tls(asio::ssl::context::tls_client) {
    tls.add_certificate_authority(asio::buffer(a.ca));
    if (a.token.empty()) {
      tls.use_certificate_chain(asio::buffer(a.certificate));
      tls.use_private_key(asio::buffer(a.key), asio::ssl::context::pem);
    }
    tls.set_verify_mode(asio::ssl::verify_peer);
    tls.set_verify_callback(asio::ssl::host_name_verification(a.host));
  }

  Awaitable<void> connect();
  void parse(ResponseParser& parser, ApiResponse* response);
  Awaitable<ApiResponse> send(const char* method, std::string path, std::string body);

  ApiAccess access;
  asio::io_context& loop;
  asio::ssl::context tls;
  std::optional<asio::ssl::stream<Socket>> stream;  // not set: no connection
  beast::flat_buffer buffer;
  std::string request;
  ObjectCounter objects;  // of the present response; its memory serves all
};

// This and what follows throw system_error.
ApiClient::Awaitable<void> ApiClient::Impl::connect() {
  auto found = tcp::resolver(loop).resolve(access.host, access.port);
  buffer.clear();
  stream.emplace(loop, tls);
  co_await asio::async_connect(stream->next_layer(), found, asio::use_awaitable);
  stream->next_layer().set_option(tcp::no_delay(true));
  co_await stream->async_handshake(asio::ssl::stream_base::client, asio::use_awaitable);
}

// Parses what has been read.
void ApiClient::Impl::parse(ResponseParser& parser, ApiResponse* response) {
  while (buffer.size() > 0 && !parser.is_done()) {
    auto& body = parser.get().body();
    char* piece = objects.next();
    body.data = piece;
    body.size = kPieceBytes;
    error_code code;
    buffer.consume(parser.put(buffer.data(), code));
    size_t bytes = kPieceBytes - body.size;
    if (parser.get().result_int() >= 300 && response->error.size() < kErrorBytes)
      response->error.append(piece, std::min(bytes, kErrorBytes));
    objects.add(bytes);
    response->bytes += bytes;
    if (code == http::error::need_more) return;
    if (code && code != http::error::need_buffer) throw boost::system::system_error(code);
  }
}

ApiClient::Awaitable<ApiResponse> ApiClient::Impl::send(const char* method, std::string path,
                                                        std::string body) {
  request.assign(method).append(" ").append(path).append(" HTTP/1.1\r\nHost: ");
  request.append(access.host).append(":").append(access.port);
  request.append("\r\nAccept: application/json\r\n");
  if (!access.token.empty())
    request.append("Authorization: Bearer ").append(access.token).append("\r\n");
  if (!body.empty()) {
    request.append("Content-Type: application/json\r\nContent-Length: ");
    request.append(std::to_string(body.size())).append("\r\n");
  }
  request.append("\r\n").append(body);
  ApiResponse response;
  try {
    if (!stream) co_await connect();
    co_await asio::async_write(*stream, asio::buffer(request), asio::use_awaitable);
    ResponseParser parser;
    parser.body_limit(boost::none);
    objects.reset();
    while (!parser.is_done()) {
      buffer.commit(
          co_await stream->async_read_some(buffer.prepare(kPieceBytes), asio::use_awaitable));
      parse(parser, &response);
    }
    response.status = parser.get().result_int();
    response.objects = objects.count();
    if (!parser.keep_alive()) stream.reset();
  } catch (const boost::system::system_error& e) {
    stream.reset();
    response.status = 0;
    response.error = e.code().message();
  }
  co_return response;
}

ApiClient::ApiClient(asio::io_context& loop, const ApiAccess& access)
    : impl_(std::make_unique<Impl>(loop, access)) {}
ApiClient::~ApiClient() = default;

ApiClient::Awaitable<void> ApiClient::connect() {
  try {
    co_await impl_->connect();
  } catch (const boost::system::system_error&) {
    impl_->stream.reset();  // the first request reports why
  }
}

ApiClient::Awaitable<ApiResponse> ApiClient::get(std::string path) {
  return impl_->send("GET", std::move(path), "");
}

ApiClient::Awaitable<ApiResponse> ApiClient::post(std::string path, std::string object) {
  return impl_->send("POST", std::move(path), std::move(object));
}

}  // namespace kubus::bench
