#include "services/common/bytestream/tls.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

#include <algorithm>
#include <array>
#include <utility>

#include "schemas/lib/base/check.h"

namespace kubus::stream {
namespace {

constexpr size_t kTlsRecordBytes = 16 << 10;

SSL_CTX* tls_client_context() {
  static SSL_CTX* const kContext = SSL_CTX_new(TLS_client_method());
  return kContext;
}

class TlsSession : public std::enable_shared_from_this<TlsSession> {
 public:
  TlsSession() {
    KUBUS_CHECK(ssl_ && in_ != nullptr && out_ != nullptr);
    SSL_set_bio(ssl_.get(), in_, out_);
    SSL_set_mode(ssl_.get(), SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    SSL_set_connect_state(ssl_.get());
  }

  void connect(StreamDialer& dialer, const Ticket& ticket) {
    Stream::Handlers h;
    h.opened = [this] { shared_from_this()->advance(); };
    h.data = [this](Channel, std::string_view bytes) { shared_from_this()->on_data(bytes); };
    h.room = [this] {
      if (auto own = handlers_; own && own->room) own->room();
    };
    h.ended = [this](const End& end) {
      if (established_ || !end.status) return shared_from_this()->finish(end);
      shared_from_this()->fail("the server closed the connection");
    };
    inner_ = dialer.connect(ticket, std::move(h));
  }

  void listen(Stream::Handlers handlers) {
    handlers_ = std::make_shared<Stream::Handlers>(std::move(handlers));
  }

  void write(std::string_view bytes) {
    unsent_.append(bytes);
    flush();
  }

  void close() {
    closing_ = true;
    flush();
  }

  size_t queued() const { return unsent_.size() + (inner_ ? inner_->queued() : 0); }

  // Encrypted and plain bytes differ in number, so all credit returns once few are unconsumed.
  void consumed(size_t bytes) {
    unconsumed_ -= std::min(bytes, unconsumed_);
    if (inner_ && unconsumed_ < kRoomBytes) inner_->consumed(std::exchange(owed_, 0));
  }

  void end(End end) {
    handlers_.reset();
    if (inner_) inner_->end(std::move(end));
  }

  void release() {
    handlers_.reset();
    inner_.reset();
  }

 private:
  void on_data(std::string_view bytes) {
    BIO_write(in_, bytes.data(), static_cast<int>(bytes.size()));
    owed_ += bytes.size();
    advance();
    consumed(0);
  }

  // Continues the handshake, or decrypts what has arrived.
  void advance() {
    std::array<char, kTlsRecordBytes> plain;
    while (auto h = handlers_) {
      ERR_clear_error();
      int n = established_ ? SSL_read(ssl_.get(), plain.data(), static_cast<int>(plain.size()))
                           : SSL_do_handshake(ssl_.get());
      int problem = SSL_get_error(ssl_.get(), n);
      if (problem == SSL_ERROR_WANT_READ) return flush();
      if (problem == SSL_ERROR_ZERO_RETURN && established_) return finish({});
      if (problem != SSL_ERROR_NONE) return fail(ERR_reason_error_string(ERR_get_error()));
      if (!std::exchange(established_, true)) {
        flush();
        if (h->opened) h->opened();
        continue;
      }
      unconsumed_ += static_cast<size_t>(n);
      if (h->data) h->data(Channel::kOut, {plain.data(), static_cast<size_t>(n)});
    }
  }

  void flush() {
    if (!inner_) return;
    auto keep = shared_from_this();  // a write may end the stream
    size_t written = 0;
    // Fails during a renegotiation; then it is repeated when the server has answered.
    if (established_ && !unsent_.empty() &&
        SSL_write_ex(ssl_.get(), unsent_.data(), unsent_.size(), &written) == 1)
      unsent_.erase(0, written);
    if (established_ && unsent_.empty() && std::exchange(closing_, false)) SSL_shutdown(ssl_.get());
    char* encrypted = nullptr;
    auto size = static_cast<size_t>(BIO_get_mem_data(out_, &encrypted));
    if (size > 0) inner_->write(Channel::kIn, {encrypted, size});
    (void)BIO_reset(out_);
  }

  void fail(const char* reason) {
    finish({Error(Code::kUnavailable,
                  std::string("TLS failed: ") + (reason == nullptr ? "unknown error" : reason))});
  }

  void finish(const End& end) {
    auto h = handlers_;
    release();
    if (h && h->ended) h->ended(end);
  }

  std::unique_ptr<SSL, decltype(&SSL_free)> ssl_{SSL_new(tls_client_context()), &SSL_free};
  BIO *in_ = BIO_new(BIO_s_mem()), *out_ = BIO_new(BIO_s_mem());  // owned by ssl_
  std::unique_ptr<Stream> inner_;
  std::shared_ptr<Stream::Handlers> handlers_;
  std::string unsent_;
  size_t unconsumed_ = 0;  // plain bytes
  size_t owed_ = 0;        // encrypted bytes
  bool established_ = false, closing_ = false;
};

class TlsClientStream final : public Stream {
 public:
  explicit TlsClientStream(std::shared_ptr<TlsSession> session) : session_(std::move(session)) {}
  ~TlsClientStream() override { session_->release(); }
  void listen(Handlers handlers) override { session_->listen(std::move(handlers)); }
  void open() override {}
  void write(Channel, std::string_view bytes) override { session_->write(bytes); }
  void close(Channel) override { session_->close(); }
  size_t queued() const override { return session_->queued(); }
  void consumed(size_t bytes) override { session_->consumed(bytes); }
  void end(End end) override { session_->end(std::move(end)); }

 private:
  std::shared_ptr<TlsSession> session_;
};

}  // namespace

std::unique_ptr<Stream> connect_tls(StreamDialer& dialer, const Ticket& ticket,
                                    Stream::Handlers handlers) {
  auto session = std::make_shared<TlsSession>();
  session->listen(std::move(handlers));
  session->connect(dialer, ticket);
  return std::make_unique<TlsClientStream>(std::move(session));
}

}  // namespace kubus::stream
