#include "services/common/net/http/connection.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include <algorithm>
#include <boost/asio/post.hpp>
#include <cerrno>
#include <utility>

#include "services/common/host/pki/identify.h"

namespace kubus::http {
namespace {

constexpr auto kHandshakeTime = std::chrono::seconds(10);
constexpr auto kLingerTime = std::chrono::seconds(10);
constexpr size_t kMaxAnonymousBytes = 128 << 20;
constexpr size_t kMaxAnonymousConnections = 4096;
// On recent AMD processors, glibc copies more than 2 KiB twenty times as slowly if the target's
// offset in its page is 1 to 31 bytes above the source's. That is the usual case between large
// buffers and OpenSSL's, whose data begins 8 bytes into a page. So our plain text begins further
// in, and encrypted records are copied in pieces.
constexpr size_t kPlainOffset = 64, kCopyPieceBytes = 2 << 10;

std::string entry_text(X509_NAME_ENTRY* entry) {
  unsigned char* utf8 = nullptr;
  int size = ASN1_STRING_to_UTF8(&utf8, X509_NAME_ENTRY_get_data(entry));
  if (size < 0) return "";
  std::string text(reinterpret_cast<char*>(utf8), static_cast<size_t>(size));
  OPENSSL_free(utf8);
  return text;
}

Peer peer_of(SSL* ssl) {
  Peer peer;
  X509* certificate = SSL_get0_peer_certificate(ssl);
  if (!certificate || SSL_get_verify_result(ssl) != X509_V_OK) return peer;
  auto known = pki::identify(certificate);
  if (!known) return peer;
  peer.user = known->user;
  peer.extra[token::kCredentialIdExtra] = {std::string(token::kFingerprintPrefix) +
                                           known->fingerprint};
  peer.extra[token::kCertificateExtra] = {known->details()};
  X509_NAME* name = X509_get_subject_name(certificate);
  for (int i = 0; i < X509_NAME_entry_count(name); ++i) {
    X509_NAME_ENTRY* entry = X509_NAME_get_entry(name, i);
    int nid = OBJ_obj2nid(X509_NAME_ENTRY_get_object(entry));
    if (nid == NID_organizationName) peer.groups.push_back(entry_text(entry));
  }
  if (tm end{}; ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &end) == 1)
    peer.expires = ::timegm(&end);
  return peer;
}

// Returns null if the client has no valid certificate.
std::shared_ptr<X509> authority_of(SSL* ssl) {
  STACK_OF(X509)* chain = SSL_get0_verified_chain(ssl);
  if (chain == nullptr || sk_X509_num(chain) == 0) return nullptr;
  X509* root = sk_X509_value(chain, sk_X509_num(chain) - 1);
  X509_up_ref(root);
  return {root, X509_free};
}

// Compares keys: a renewed certificate of a CA keeps its clients.
bool is_trusted_by(SSL_CTX* context, const X509* authority) {
  STACK_OF(X509_OBJECT)* all = X509_STORE_get0_objects(SSL_CTX_get_cert_store(context));
  for (int i = 0; i < sk_X509_OBJECT_num(all); ++i) {
    const X509* trusted = X509_OBJECT_get0_X509(sk_X509_OBJECT_value(all, i));
    if (trusted && EVP_PKEY_eq(X509_get0_pubkey(trusted), X509_get0_pubkey(authority)) == 1)
      return true;
  }
  return false;
}

uint64_t inode_of(int descriptor) {
  struct stat file {};
  return ::fstat(descriptor, &file) == 0 ? file.st_ino : 0;
}

int read_received(BIO* bio, char* out, int size) {
  std::string_view& unread = static_cast<TlsBuffers*>(BIO_get_data(bio))->unread;
  BIO_clear_retry_flags(bio);
  if (unread.empty()) {
    BIO_set_retry_read(bio);
    return -1;
  }
  size_t n = unread.copy(out, static_cast<size_t>(size));
  unread.remove_prefix(n);
  return static_cast<int>(n);
}

int write_encrypted(BIO* bio, const char* bytes, int size) {
  std::string& encrypted = static_cast<TlsBuffers*>(BIO_get_data(bio))->encrypted;
  std::string_view record(bytes, static_cast<size_t>(size));
  for (size_t at = 0; at < record.size(); at += kCopyPieceBytes)
    encrypted.append(record.substr(at, kCopyPieceBytes));
  return size;
}

// Returns a BIO with which OpenSSL reads and writes the buffers.
BIO* bio_of(TlsBuffers* buffers) {
  static const BIO_METHOD* const kMethod = [] {
    BIO_METHOD* method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "buffers");
    BIO_meth_set_read(method, read_received);
    BIO_meth_set_write(method, write_encrypted);
    BIO_meth_set_ctrl(
        method, [](BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1L : 0L; });
    return method;
  }();
  BIO* bio = BIO_new(kMethod);
  BIO_set_data(bio, buffers);
  BIO_set_init(bio, 1);
  return bio;
}

bool would_block() {
  return errno == EAGAIN || errno == EINTR;
}

}  // namespace

Connection::Connection(Socket socket, std::shared_ptr<Connections> server)
    : server_(std::move(server)),
      socket_(std::move(socket)),
      ssl_(SSL_new(server_->tls.native_handle()), SSL_free) {
  server_->all.insert(this);
  server_->anonymous.insert(this);
}

Connection::~Connection() {
  leave_anonymous();
  server_->all.erase(this);
}

bool Connection::make_room(const Connections& server) {
  bool full = server.all.size() >= server.options.max_connections;
  if (!full && server.anonymous.size() < kMaxAnonymousConnections) return true;
  Connection* chosen = nullptr;
  auto consider = [&](Connection* c) {
    if (chosen == nullptr || c->active_ < chosen->active_) chosen = c;
  };
  // Every client starts without credentials, so idle ones must leave some room for that.
  if (full && server.anonymous.size() <= server.options.max_connections / 8) {
    for (Connection* c : server.all) {
      if (c->authenticated_ && !c->gone_ && c->protocol_->is_idle()) consider(c);
    }
  }
  if (chosen == nullptr) std::for_each(server.anonymous.begin(), server.anonymous.end(), consider);
  if (chosen != nullptr) chosen->shared_from_this()->drop();
  return chosen != nullptr;
}

void Connection::start() {
  if (!ssl_) return;
  BIO* bio = bio_of(&server_->buffers);
  SSL_set_bio(ssl_.get(), bio, bio);
  SSL_set_mode(ssl_.get(), SSL_MODE_RELEASE_BUFFERS);
  SSL_set_accept_state(ssl_.get());
  expire_after(kHandshakeTime);
  set_reading(true);
}

void Connection::set_reading(bool on) {
  reading_ = on;
  if (!on || gone_ || awaits_input_) return;
  if (input_ended_) return drop();
  awaits_input_ = true;
  socket_.async_wait(Socket::wait_read, [self = shared_from_this()](ErrorCode code) {
    if (code) return self->drop();
    if (self->reading_ && !self->gone_) self->receive();
    self->awaits_input_ = false;
    self->set_reading(self->reading_);
  });
}

void Connection::receive() {
  TlsBuffers& buffers = server_->buffers;
  ssize_t n = ::recv(socket_.native_handle(), buffers.received.data(), buffers.received.size(),
                     MSG_DONTWAIT);
  if (n < 0 && would_block()) return;
  if (n <= 0) return drop();
  if (ended_) return;
  buffers.unread = {buffers.received.data(), static_cast<size_t>(n)};
  if (!server_->options.tls) return receive_plain(std::exchange(buffers.unread, {}));
  ERR_clear_error();
  bool established = protocol_ != nullptr || shake_hands();
  // All is decrypted first: after an upgrade, the rest of the shared buffer would be lost.
  std::string_view bytes = established ? decrypt() : std::string_view();
  buffers.unread = {};
  transmit();
  if (gone_) return;
  if (!established) {
    if (std::exchange(input_ended_, false)) end_after_alert();
    return;
  }
  if (!protocol_) start_protocol();
  if (!gone_ && !ended_ && !bytes.empty()) protocol_->receive(bytes);
}

void Connection::receive_plain(std::string_view bytes) {
  if (!protocol_) start_protocol();
  if (!gone_) protocol_->receive(bytes);
}

// Returns true once the handshake is complete.
bool Connection::shake_hands() {
  int result = SSL_do_handshake(ssl_.get());
  if (result != 1) note_failure(result);
  return result == 1;
}

std::string_view Connection::decrypt() {
  TlsBuffers& buffers = server_->buffers;
  size_t size = 0;
  while (!buffers.unread.empty()) {
    int n = SSL_read(ssl_.get(), buffers.decrypted.data() + size,
                     static_cast<int>(buffers.decrypted.size() - size));
    if (n <= 0) {
      note_failure(n);
      break;
    }
    size += static_cast<size_t>(n);
  }
  return {buffers.decrypted.data(), size};
}

void Connection::note_failure(int result) {
  if (SSL_get_error(ssl_.get(), result) == SSL_ERROR_WANT_READ) return;
  input_ended_ = true;
  ERR_clear_error();
}

void Connection::start_protocol() {
  authority_ = authority_of(ssl_.get());
  if (!has_lost_authority()) peer_ = peer_of(ssl_.get());
  if (!peer_.user.empty()) set_authenticated();
  ErrorCode unknown;
  auto client = socket_.remote_endpoint(unknown);
  if (!unknown) address_ = client.address().to_string();
  const unsigned char* name = nullptr;
  unsigned size = 0;
  SSL_get0_alpn_selected(ssl_.get(), &name, &size);
  protocol_ = as_text(ByteView(name, size)) == "h2" ? serve_http2(*this) : serve_http1(*this);
  never_expire();
  protocol_->start();
}

bool Connection::has_lost_authority() {
  if (!authority_ || tls_version_ == server_->tls_version) return false;
  if (!is_trusted_by(server_->tls.native_handle(), authority_.get())) return true;
  tls_version_ = server_->tls_version;
  return false;
}

void Connection::set_authenticated() {
  if (!std::exchange(authenticated_, true)) leave_anonymous();
}

void Connection::leave_anonymous() {
  server_->anonymous_bytes -= std::exchange(anonymous_bytes_, 0);
  server_->anonymous.erase(this);
}

// A token is checked after its request is read. Until then, all such requests share a limit.
void Connection::hold(size_t bytes) {
  if (authenticated_ || gone_) return;
  server_->anonymous_bytes += bytes - std::exchange(anonymous_bytes_, bytes);
  if (server_->anonymous_bytes <= kMaxAnonymousBytes) return;
  auto smaller = [](Connection* a, Connection* b) {
    return a->anonymous_bytes_ < b->anonymous_bytes_;
  };
  (*std::max_element(server_->anonymous.begin(), server_->anonymous.end(), smaller))
      ->shared_from_this()
      ->drop();
}

void Connection::flush_soon() {
  if (gone_ || ended_ || std::exchange(flushing_, true) || is_blocked()) return;
  boost::asio::post(socket_.get_executor(), [self = shared_from_this()] { self->flush(); });
}

void Connection::post(std::function<void()> f) {
  boost::asio::post(socket_.get_executor(), std::move(f));
}

// Sends one batch. Other connections have their turn before the next one.
void Connection::flush() {
  if (is_blocked()) return;  // on_writable() continues
  flushing_ = false;
  if (gone_ || ended_) return;
  std::string& batch = server_->buffers.plain;
  batch.resize(kPlainOffset);
  protocol_->produce(&batch);
  if (gone_) return;
  std::string_view plain = std::string_view(batch).substr(kPlainOffset);
  if (!server_->options.tls) {
    server_->buffers.encrypted.append(plain);
  } else if (!plain.empty() &&
             SSL_write(ssl_.get(), plain.data(), static_cast<int>(plain.size())) <= 0) {
    ERR_clear_error();
    server_->buffers.encrypted.clear();
    return drop();
  }
  bool more = batch.size() >= kBatchBytes;
  transmit();
  if (more) flush_soon();
  if (!gone_ && !is_blocked()) protocol_->sent();
}

// Sends what OpenSSL has encrypted, and keeps what the kernel doesn't take.
void Connection::transmit() {
  std::string& encrypted = server_->buffers.encrypted;
  if (encrypted.empty()) return;
  bool blocked = is_blocked();
  if (!blocked) active_ = Clock::now();
  std::optional<size_t> n = blocked ? 0 : send(encrypted);
  if (n) unsent_.append(encrypted, *n);
  encrypted.clear();
  if (!n) return drop();
  if (!blocked && is_blocked()) await_writable();
}

// Returns the number of bytes that the kernel took, or nothing if the connection has failed.
std::optional<size_t> Connection::send(std::string_view bytes) {
  ssize_t n =
      ::send(socket_.native_handle(), bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
  if (n < 0 && !would_block()) return std::nullopt;
  return n < 0 ? 0 : static_cast<size_t>(n);
}

void Connection::await_writable() {
  socket_.async_wait(Socket::wait_write, [self = shared_from_this()](ErrorCode code) {
    code || self->gone_ ? self->drop() : self->on_writable();
  });
}

void Connection::on_writable() {
  std::optional<size_t> n = send(unsent_);
  if (!n) return drop();
  if (*n > 0) active_ = Clock::now();
  unsent_.erase(0, *n);
  if (is_blocked()) return await_writable();
  unsent_.shrink_to_fit();
  if (ended_) return static_cast<void>(::shutdown(socket_.native_handle(), SHUT_WR));
  if (!protocol_) return;
  protocol_->sent();
  flush();
}

// Closing with unread input would reset the connection, and the client would lose the last bytes.
// So this only reports the end, and input is discarded until the client closes.
void Connection::end() {
  if (gone_ || std::exchange(ended_, true)) return;
  expire_after(kLingerTime);
  if (server_->options.tls) SSL_shutdown(ssl_.get());
  ERR_clear_error();
  transmit();
  if (!gone_ && !is_blocked()) ::shutdown(socket_.native_handle(), SHUT_WR);
  protocol_->gone();
  set_reading(true);
}

// Like end(), for a failed handshake and within its time. With TLS 1.3 the client is already
// sending its request, and a reset would hide from it that its certificate was refused.
void Connection::end_after_alert() {
  ended_ = true;
  if (!is_blocked()) ::shutdown(socket_.native_handle(), SHUT_WR);
}

// The socket moves; this stays to count the connection.
TlsStream Connection::release() {
  // A client that sends requests ahead without reading would miss a part of a TLS record.
  if (is_blocked()) ::shutdown(socket_.native_handle(), SHUT_RDWR);
  released_ = socket_.native_handle();
  released_inode_ = inode_of(released_);
  gone_ = true;
  never_expire();
  leave_anonymous();
  return TlsStream(std::move(socket_), ssl_.release());
}

void Connection::check(SteadyTime now) {
  if (now > deadline_) return drop();
  if (has_lost_authority()) {
    if (released_ >= 0 && inode_of(released_) == released_inode_) ::shutdown(released_, SHUT_RDWR);
    return drop();
  }
  if (protocol_ && !gone_ && !ended_) protocol_->check(now);
}

void Connection::close() {
  if (!protocol_) return drop();
  if (!gone_ && !ended_) protocol_->close();
}

bool Connection::is_busy() const {
  return !gone_ && protocol_ && ((flushing_ && !ended_) || is_blocked() || protocol_->is_busy());
}

void Connection::drop() {
  if (std::exchange(gone_, true)) return;
  never_expire();
  leave_anonymous();
  ErrorCode ignored;
  socket_.close(ignored);
  if (protocol_) protocol_->gone();
}

}  // namespace kubus::http
