#include "agents/dns/net/server.h"

#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ip/udp.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/write.hpp>

#include "agents/dns/net/shared_socket.h"

namespace kubus::dns {
namespace {

namespace asio = boost::asio;
using asio::ip::tcp;
using asio::ip::udp;
using boost::system::error_code;

constexpr size_t kBatch = 64;   // datagrams that one system call receives or sends
constexpr int kMaxBatches = 8;  // in a turn of the loop
constexpr int kReceiveBuffer = 4 << 20;
constexpr size_t kMaxConnections = 1000;
constexpr std::chrono::seconds kIdle{10};

// The datagrams of one system call, with room for their answers.
class Batch {
 public:
  Batch() {
    for (size_t i = 0; i < kBatch; ++i) {
      parts_[i] = {buffers_[i].data(), buffers_[i].size()};
      received_[i].msg_hdr.msg_iov = &parts_[i];
      received_[i].msg_hdr.msg_iovlen = 1;
      received_[i].msg_hdr.msg_name = &peers_[i];
    }
  }

  size_t receive(int socket) {
    for (mmsghdr& m : received_) m.msg_hdr.msg_namelen = sizeof(sockaddr_storage);
    int n = ::recvmmsg(socket, received_.data(), kBatch, MSG_DONTWAIT, nullptr);
    return n < 0 ? 0 : static_cast<size_t>(n);
  }
  ByteView message(size_t i) const { return {buffers_[i].data(), received_[i].msg_len}; }
  udp::endpoint peer(size_t i) const {
    udp::endpoint out;
    out.resize(received_[i].msg_hdr.msg_namelen);
    std::memcpy(out.data(), &peers_[i], out.size());
    return out;
  }

  std::string* answer_to(size_t i) { return &answers_[i]; }
  void add(size_t i) {
    answer_parts_[i] = {answers_[i].data(), answers_[i].size()};
    msghdr& header = sent_[count_++].msg_hdr;
    header = received_[i].msg_hdr;
    header.msg_iov = &answer_parts_[i];
    header.msg_flags = 0;
  }
  // Like everywhere with UDP, what the kernel doesn't take is lost.
  void send(int socket) {
    for (size_t done = 0; done < count_;) {
      int n = ::sendmmsg(socket, &sent_[done], static_cast<unsigned>(count_ - done), MSG_DONTWAIT);
      done += n > 0 ? static_cast<size_t>(n) : 1;
    }
    count_ = 0;
  }

 private:
  std::array<std::array<uint8_t, kMaxUdpAnswer>, kBatch> buffers_;
  std::array<iovec, kBatch> parts_{}, answer_parts_{};
  std::array<sockaddr_storage, kBatch> peers_{};
  std::array<mmsghdr, kBatch> received_{}, sent_{};
  std::array<std::string, kBatch> answers_;
  size_t count_ = 0;  // answers to send
};

}  // namespace

// Exists while an operation is pending. After close() it does nothing more.
struct Server::Impl : std::enable_shared_from_this<Server::Impl> {
  // A client's TCP connection: one question after another.
  struct Connection : std::enable_shared_from_this<Connection> {
    Connection(std::shared_ptr<Impl> server, tcp::socket connected)
        : owner(std::move(server)), socket(std::move(connected)), timer(socket.get_executor()) {
      ++owner->connections;
    }
    ~Connection() { --owner->connections; }

    void read() {
      timer.expires_after(kIdle);
      timer.async_wait([self = shared_from_this()](error_code e) {
        if (!e) self->close();
      });
      asio::async_read(
          socket, asio::buffer(size), [self = shared_from_this()](error_code e, size_t) {
            if (e) return self->close();
            self->message.resize(size_t{self->size[0]} << 8 | self->size[1]);
            asio::async_read(
                self->socket, asio::buffer(self->message),
                [self](error_code late, size_t) { late ? self->close() : self->answer(); });
          });
    }

    void answer() {
      if (!owner->open) return close();
      std::string out;
      auto client = [this] {
        error_code gone;
        return owner->namespace_of(socket.remote_endpoint(gone).address());
      };
      if (owner->responder.answer(as_bytes(message), Transport::kTcp, &out, client))
        return write(std::move(out));
      owner->responder.later(
          message, Transport::kTcp,
          [self = shared_from_this()](std::string late) { self->write(std::move(late)); }, client);
    }

    void write(std::string text) {
      if (text.empty()) return close();
      message = std::move(text);
      size = {static_cast<uint8_t>(message.size() >> 8), static_cast<uint8_t>(message.size())};
      std::array<asio::const_buffer, 2> parts{asio::buffer(size), asio::buffer(message)};
      asio::async_write(socket, parts, [self = shared_from_this()](error_code e, size_t) {
        e ? self->close() : self->read();
      });
    }

    void close() {
      timer.cancel();
      error_code ignored;
      socket.close(ignored);
    }

    std::shared_ptr<Impl> owner;
    tcp::socket socket;
    asio::steady_timer timer;
    std::array<uint8_t, 2> size{};
    std::string message;
  };

  Impl(asio::io_context& loop, Responder& r) : responder(r), datagrams(loop), acceptor(loop) {}

  Status listen(const std::string& text, uint16_t port, pid_t holder) {
    error_code e;
    auto address = asio::ip::make_address(text, e);
    auto run = [&](auto f) { e ? void() : void(f()); };
    tcp::endpoint to(address, port);
    run([&] { acceptor.open(to.protocol(), e); });
    run([&] { acceptor.set_option(tcp::acceptor::reuse_address(true), e); });
    run([&] { acceptor.bind(to, e); });
    run([&] { acceptor.listen(asio::socket_base::max_listen_connections, e); });
    run([&] { to = acceptor.local_endpoint(e); });
    udp::endpoint same(address, to.port());
    run([&] { datagrams.open(same.protocol(), e); });
    run([&] { datagrams.bind(same, e); });
    // If the holder has ended meanwhile, the port is free.
    if (e == asio::error::address_in_use && holder != 0)
      return share_sockets(holder, to) ? Status() : listen(text, port, 0);
    if (e)
      return Error(Code::kUnavailable, "cannot listen on " + text + ", port " +
                                           std::to_string(port) + ": " + e.message());
    error_code smaller;  // then bursts of questions may be lost
    datagrams.set_option(asio::socket_base::receive_buffer_size(kReceiveBuffer), smaller);
    return {};
  }

  bool share_sockets(pid_t holder, const tcp::endpoint& at) {
    error_code e;
    close_sockets();
    if (const int copy = copy_server_socket(holder, SOCK_STREAM, at); copy >= 0)
      acceptor.assign(at.protocol(), copy, e);
    if (const int copy = copy_server_socket(holder, SOCK_DGRAM, at); copy >= 0)
      datagrams.assign(at.address().is_v4() ? udp::v4() : udp::v6(), copy, e);
    if (acceptor.is_open() && datagrams.is_open()) return true;
    close_sockets();
    return false;
  }

  void wait() {
    datagrams.async_wait(udp::socket::wait_read, [self = shared_from_this()](error_code e) {
      if (e || !self->open) return;
      self->on_readable();
      self->wait();
    });
  }

  void on_readable() {
    int socket = datagrams.native_handle();
    for (int i = 0; i < kMaxBatches; ++i) {
      size_t count = batch.receive(socket);
      for (size_t at = 0; at < count; ++at) answer(at);
      batch.send(socket);
      if (count < kBatch) return;
    }
  }

  // Nothing is cached, so a new Pod's first question already gets the right answer.
  std::string namespace_of(const asio::ip::address& client) const {
    if (docker_clients.empty()) return "";
    std::array<char, 64> text;
    ssize_t size =
        ::readlink((docker_clients + client.to_string()).c_str(), text.data(), text.size());
    return {text.data(), size < 0 ? 0 : static_cast<size_t>(size)};
  }

  void answer(size_t at) {
    auto client = [this, at] { return namespace_of(batch.peer(at).address()); };
    std::string* out = batch.answer_to(at);
    if (responder.answer(batch.message(at), Transport::kUdp, out, client)) {
      if (!out->empty()) batch.add(at);
      return;
    }
    responder.later(
        std::string(as_text(batch.message(at))), Transport::kUdp,
        [self = shared_from_this(), peer = batch.peer(at)](const std::string& late) {
          error_code lost;
          if (self->open) self->datagrams.send_to(asio::buffer(late), peer, 0, lost);
        },
        client);
  }

  void accept() {
    acceptor.async_accept([self = shared_from_this()](error_code e, tcp::socket socket) {
      if (!self->open) return;
      if (!e && self->connections < kMaxConnections)
        std::make_shared<Connection>(self, std::move(socket))->read();
      self->accept();
    });
  }

  void close() {
    open = false;
    close_sockets();
  }

  void close_sockets() {
    error_code ignored;
    datagrams.close(ignored);
    acceptor.close(ignored);
  }

  Responder& responder;
  std::string docker_clients;
  udp::socket datagrams;
  tcp::acceptor acceptor;
  Batch batch;
  size_t connections = 0;
  bool open = true;
};

Result<std::unique_ptr<Server>> Server::open(asio::io_context& loop, Responder& responder,
                                             const std::string& address, uint16_t port,
                                             std::string docker_clients, pid_t holder) {
  auto impl = std::make_shared<Impl>(loop, responder);
  impl->docker_clients = std::move(docker_clients);
  if (Status s = impl->listen(address, port, holder); !s) return s.error();
  impl->wait();
  impl->accept();
  return std::unique_ptr<Server>(new Server(std::move(impl)));
}

Server::~Server() {
  impl_->close();
}

uint16_t Server::port() const {
  error_code ignored;
  return impl_->acceptor.local_endpoint(ignored).port();
}

}  // namespace kubus::dns
