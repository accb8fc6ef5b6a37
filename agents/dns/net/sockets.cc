#include "agents/dns/net/sockets.h"

#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ip/udp.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/write.hpp>
#include <memory>

#include "agents/dns/zone/message.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/node/resolv_conf.h"
#include "services/common/host/os/files.h"

namespace kubus::dns {
namespace {

namespace asio = boost::asio;
using asio::ip::tcp;
using asio::ip::udp;
using boost::system::error_code;

constexpr uint16_t kPort = 53;

// Changes whenever the file does.
std::string version_of(const std::string& path) {
  struct stat s {};
  if (::stat(path.c_str(), &s) != 0) return "";
  return std::to_string(s.st_ino) + " " + std::to_string(s.st_size) + " " +
         std::to_string(s.st_mtim.tv_sec) + "." + std::to_string(s.st_mtim.tv_nsec);
}

// One question to one server. Exists while an operation is pending.
template <class Protocol>
class Asked : public std::enable_shared_from_this<Asked<Protocol>> {
 public:
  using Done = std::function<void(Result<std::string>)>;

  Asked(asio::io_context& loop, Upstream::Exchange exchange, Done done)
      : socket_(loop), timer_(loop), exchange_(std::move(exchange)), done_(std::move(done)) {}

  void start() {
    timer_.expires_after(exchange_.timeout);
    timer_.async_wait([self = this->shared_from_this()](error_code e) {
      if (!e) self->finish(Error(Code::kTimeout, "no answer"));
    });
    error_code malformed;
    std::string_view rest = exchange_.server;
    bool has_port = std::ranges::count(rest, ':') == 1;
    auto address = asio::ip::make_address(has_port ? take_until(&rest, ':') : rest, malformed);
    uint16_t port = parse_integer<uint16_t>(rest).value_or(kPort);
    // The kernel chooses another port for each question: forged answers must guess it.
    socket_.async_connect({address, port}, [self = this->shared_from_this()](error_code e) {
      self->step(e, [&] { self->send(); });
    });
  }

 private:
  void send();
  void receive();

  template <class Next>
  void step(const error_code& e, Next next) {
    e ? finish(Error(Code::kUnavailable, exchange_.server + ": " + e.message())) : next();
  }

  void finish(Result<std::string> result) {
    if (!done_) return;
    timer_.cancel();
    error_code ignored;
    socket_.close(ignored);
    std::exchange(done_, nullptr)(std::move(result));
  }

  typename Protocol::socket socket_;
  asio::steady_timer timer_;
  Upstream::Exchange exchange_;
  Done done_;
  std::array<uint8_t, 2> size_{};  // TCP sends it before each message
  std::string answer_;
};

template <>
void Asked<udp>::receive();
template <>
void Asked<tcp>::receive();

template <>
void Asked<udp>::send() {
  socket_.async_send(asio::buffer(exchange_.message),
                     [self = shared_from_this()](error_code e, size_t) {
                       self->step(e, [&] { self->receive(); });
                     });
}

template <>
void Asked<udp>::receive() {
  answer_.resize(kMaxUdpAnswer);
  socket_.async_receive(asio::buffer(answer_), [self = shared_from_this()](error_code e, size_t n) {
    self->step(e, [&] {
      if (n < 2 || self->answer_.compare(0, 2, self->exchange_.message, 0, 2) != 0)
        return self->receive();
      self->answer_.resize(n);
      self->finish(std::move(self->answer_));
    });
  });
}

template <>
void Asked<tcp>::send() {
  size_t n = exchange_.message.size();
  size_ = {static_cast<uint8_t>(n >> 8), static_cast<uint8_t>(n)};
  std::array<asio::const_buffer, 2> parts{asio::buffer(size_), asio::buffer(exchange_.message)};
  asio::async_write(socket_, parts, [self = shared_from_this()](error_code e, size_t) {
    self->step(e, [&] { self->receive(); });
  });
}

template <>
void Asked<tcp>::receive() {
  asio::async_read(socket_, asio::buffer(size_), [self = shared_from_this()](error_code e, size_t) {
    self->step(e, [&] {
      self->answer_.resize(size_t{self->size_[0]} << 8 | self->size_[1]);
      asio::async_read(self->socket_, asio::buffer(self->answer_), [self](error_code late, size_t) {
        self->step(late, [&] { self->finish(std::move(self->answer_)); });
      });
    });
  });
}

}  // namespace

void SocketUpstream::ask(Exchange exchange, std::function<void(Result<std::string>)> done) {
  if (exchange.by_tcp)
    return std::make_shared<Asked<tcp>>(loop_, std::move(exchange), std::move(done))->start();
  std::make_shared<Asked<udp>>(loop_, std::move(exchange), std::move(done))->start();
}

std::vector<std::string> SocketUpstream::servers() {
  if (std::string version = version_of(path_); version != version_) {
    std::string text = read_or_empty(path_);
    servers_ = agents::parse_resolv_conf(text).servers;
    std::erase_if(servers_, [](const std::string& s) {
      error_code malformed;
      asio::ip::make_address(s, malformed);
      return bool(malformed);
    });
    version_ = std::move(version);
  }
  std::vector<std::string> out = servers_;
  std::erase(out, own_);
  return out;
}

}  // namespace kubus::dns
