#include "services/common/net/bytestream/tls.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <utility>

#include "schemas/lib/base/check.h"
#include "schemas/lib/base/ip.h"
#include "services/common/host/pki/chains.h"
#include "services/common/host/pki/identify.h"

namespace kubus::stream {
namespace {

constexpr size_t kTlsRecordBytes = 16 << 10;

using PemReader = std::unique_ptr<BIO, decltype(&BIO_free)>;
using PemCertificate = std::unique_ptr<X509, decltype(&X509_free)>;

PemReader pem_reader(const std::string& pem) {
  return {BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())), &BIO_free};
}

// The empty password keeps OpenSSL from prompting for one.
PemCertificate next_certificate(BIO* from) {
  std::array<char, 1> password{};
  return {PEM_read_bio_X509(from, nullptr, nullptr, password.data()), &X509_free};
}

bool trust_authorities(SSL_CTX* context, const std::string& pem) {
  if (pem.empty()) return SSL_CTX_set_default_verify_paths(context) == 1;
  PemReader reader = pem_reader(pem);
  bool any = false;
  while (PemCertificate authority = next_certificate(reader.get()))
    any |= X509_STORE_add_cert(SSL_CTX_get_cert_store(context), authority.get()) == 1;
  return any;
}

bool show_certificate(SSL_CTX* context, const TlsClient::Options& options) {
  std::array<char, 1> password{};
  PemReader chain = pem_reader(options.certificate_pem);
  PemCertificate certificate = next_certificate(chain.get());
  std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> key(
      PEM_read_bio_PrivateKey(pem_reader(options.key_pem).get(), nullptr, nullptr, password.data()),
      &EVP_PKEY_free);
  bool shown = certificate && key && SSL_CTX_use_certificate(context, certificate.get()) == 1 &&
               SSL_CTX_use_PrivateKey(context, key.get()) == 1;
  while (PemCertificate issuer = next_certificate(chain.get()))
    shown = shown && SSL_CTX_add1_chain_cert(context, issuer.get()) == 1;
  ERR_clear_error();
  return shown;
}

class TlsSession : public std::enable_shared_from_this<TlsSession> {
 public:
  TlsSession(SSL_CTX* context, std::string name, TlsClient::Check check)
      : ssl_(SSL_new(context), &SSL_free), check_(std::move(check)) {
    KUBUS_CHECK(ssl_ && in_ != nullptr && out_ != nullptr);
    if (!name.empty()) SSL_set_tlsext_host_name(ssl_.get(), name.data());
    SSL_set_bio(ssl_.get(), in_, out_);
    SSL_set_mode(ssl_.get(), SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    SSL_set_connect_state(ssl_.get());
  }

  void connect(const TlsClient::Open& open) {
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
    inner_ = open(std::move(h));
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
      if (problem != SSL_ERROR_NONE) return fail(failure_reason());
      if (!std::exchange(established_, true)) {
        if (Status accepted = check_server(); !accepted) return finish({accepted});
        flush();
        if (h->opened) h->opened();
        continue;
      }
      unconsumed_ += static_cast<size_t>(n);
      if (h->data) h->data(Channel::kOut, {plain.data(), static_cast<size_t>(n)});
    }
  }

  Status check_server() const {
    if (!check_) return {};
    X509* shown = SSL_get0_peer_certificate(ssl_.get());
    auto certificate = shown == nullptr ? std::nullopt : pki::identify(shown);
    if (!certificate) return Error(Code::kUnavailable, "its certificate is malformed");
    return check_(*certificate);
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

  const char* failure_reason() const {
    auto code = ERR_get_error();
    return ERR_GET_REASON(code) == SSL_R_CERTIFICATE_VERIFY_FAILED
               ? X509_verify_cert_error_string(SSL_get_verify_result(ssl_.get()))
               : ERR_reason_error_string(code);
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

  std::unique_ptr<SSL, decltype(&SSL_free)> ssl_;
  TlsClient::Check check_;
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

Result<TlsClient> TlsClient::create(const Options& options) {
  TlsClient out;
  out.context_.reset(SSL_CTX_new(TLS_client_method()), &SSL_CTX_free);
  SSL_CTX* context = out.context_.get();
  KUBUS_CHECK(context != nullptr);
  bool is_address = ip::parse_address(options.name).has_value();
  if (!is_address) out.name_ = options.name;
  if (!options.certificate_pem.empty() && !show_certificate(context, options))
    return Error(Code::kUnavailable, "the client's certificate or key is malformed");
  if (options.insecure) return out;
  if (!trust_authorities(context, options.ca_pem))
    return Error(Code::kUnavailable, "the CA bundle has no certificate in PEM");
  SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);
  if (!options.ca_pem.empty())
    SSL_CTX_set_cert_verify_callback(context, pki::verify_with_bundle, nullptr);
  // As in Go: a bundle may hold an intermediate authority, or the server's own certificate.
  X509_VERIFY_PARAM* rules = SSL_CTX_get0_param(context);
  X509_VERIFY_PARAM_set_flags(rules, X509_V_FLAG_PARTIAL_CHAIN);
  X509_VERIFY_PARAM_set_hostflags(rules, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT);
  const std::string& name = options.name;
  int named = is_address ? X509_VERIFY_PARAM_set1_ip_asc(rules, name.c_str())
                         : X509_VERIFY_PARAM_set1_host(rules, name.data(), name.size());
  if (named != 1 || name.empty()) return Error(Code::kUnavailable, "the server's name is invalid");
  return out;
}

std::unique_ptr<Stream> TlsClient::connect(const Open& open, Stream::Handlers handlers,
                                           Check check) const {
  auto session = std::make_shared<TlsSession>(context_.get(), name_, std::move(check));
  session->listen(std::move(handlers));
  session->connect(open);
  return std::make_unique<TlsClientStream>(std::move(session));
}

std::unique_ptr<Stream> connect_tls(StreamDialer& dialer, const Ticket& ticket,
                                    Stream::Handlers handlers) {
  static const TlsClient kUnverified = *TlsClient::create({"", "", true});
  return kUnverified.connect(
      [&](Stream::Handlers h) { return dialer.connect(ticket, std::move(h)); },
      std::move(handlers));
}

}  // namespace kubus::stream
