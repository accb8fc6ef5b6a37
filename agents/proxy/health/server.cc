#include "agents/proxy/health/server.h"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ip/v6_only.hpp>
#include <boost/beast/core.hpp>
#include <boost/beast/http.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>

namespace kubus::proxy {
namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;
namespace http = beast::http;
using asio::ip::tcp;
using boost::system::error_code;

constexpr auto kTimeout = std::chrono::seconds(5);
constexpr uint32_t kMaxHeader = 8 * 1024;

using Answer = http::response<http::string_body>;

Answer answer_for(const std::string& service, size_t endpoints, bool healthy) {
  size_t slash = service.find('/');
  boost::json::object body{{"service", boost::json::object{{"namespace", service.substr(0, slash)},
                                                           {"name", service.substr(slash + 1)}}},
                           {"localEndpoints", endpoints},
                           {"serviceProxyHealthy", healthy}};
  Answer out(endpoints > 0 && healthy ? http::status::ok : http::status::service_unavailable, 11);
  out.set(http::field::content_type, "application/json");
  out.set("X-Content-Type-Options", "nosniff");
  out.keep_alive(false);
  out.body() = boost::json::serialize(body);
  out.prepare_payload();
  return out;
}

// One request and its answer. Exists while an operation is pending.
class Exchange : public std::enable_shared_from_this<Exchange> {
 public:
  Exchange(tcp::socket socket, std::function<Answer()> answer)
      : stream_(std::move(socket)), answer_(std::move(answer)) {
    request_.header_limit(kMaxHeader);
  }

  void start() {
    stream_.expires_after(kTimeout);
    http::async_read_header(stream_, buffer_, request_,
                            [self = shared_from_this()](const error_code& e, size_t) {
                              if (!e) self->send();
                            });
  }

 private:
  void send() {
    message_ = answer_();
    http::async_write(stream_, message_, [self = shared_from_this()](const error_code&, size_t) {
      error_code ignored;
      self->stream_.socket().shutdown(tcp::socket::shutdown_both, ignored);
    });
  }

  beast::tcp_stream stream_;
  beast::flat_buffer buffer_;
  http::request_parser<http::empty_body> request_;
  std::function<Answer()> answer_;
  Answer message_;
};

}  // namespace

class HealthServer::Listener : public std::enable_shared_from_this<Listener> {
 public:
  Listener(asio::io_context& loop, std::string service, std::function<bool()> healthy)
      : service_(std::move(service)), healthy_(std::move(healthy)), acceptor_(loop) {}

  Status open(int port, bool dual_stack) {
    tcp::endpoint any(dual_stack ? tcp::v6() : tcp::v4(), static_cast<uint16_t>(port));
    error_code e;
    acceptor_.open(any.protocol(), e);
    if (!e) acceptor_.set_option(tcp::acceptor::reuse_address(true), e);
    if (!e && dual_stack) acceptor_.set_option(asio::ip::v6_only(false), e);
    if (!e) acceptor_.bind(any, e);
    if (!e) acceptor_.listen(asio::socket_base::max_listen_connections, e);
    if (e) {
      return Error(Code::kUnavailable, "can't answer health checks of Service " + service_ +
                                           " on port " + std::to_string(port) + ": " + e.message());
    }
    check.port = port;
    accept();
    return {};
  }
  void close() { acceptor_.close(); }

  HealthCheck check;

 private:
  void accept() {
    acceptor_.async_accept([self = shared_from_this()](const error_code& e, tcp::socket socket) {
      if (!self->acceptor_.is_open()) return;
      if (!e) {
        std::make_shared<Exchange>(std::move(socket), [self] {
          return answer_for(self->service_, self->check.local_endpoints, self->healthy_());
        })->start();
      }
      self->accept();
    });
  }

  std::string service_;
  std::function<bool()> healthy_;
  tcp::acceptor acceptor_;
};

HealthServer::HealthServer(asio::io_context& loop, std::function<bool()> healthy, bool dual_stack)
    : loop_(loop), healthy_(std::move(healthy)), dual_stack_(dual_stack) {}

HealthServer::~HealthServer() {
  for (auto& [service, listener] : listeners_) listener->close();
}

Status HealthServer::set(const std::string& service, const HealthCheck& check) {
  auto at = listeners_.find(service);
  if (at != listeners_.end() && at->second->check.port != check.port) {
    at->second->close();
    listeners_.erase(at);
    at = listeners_.end();
  }
  if (check.port == 0) return {};
  if (at == listeners_.end()) {
    auto listener = std::make_shared<Listener>(loop_, service, healthy_);
    if (Status s = listener->open(check.port, dual_stack_); !s) return s;
    at = listeners_.emplace(service, std::move(listener)).first;
  }
  at->second->check = check;
  return {};
}

}  // namespace kubus::proxy
