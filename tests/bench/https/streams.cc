#include "tests/bench/https/streams.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <netinet/tcp.h>
#include <openssl/pem.h>
#include <poll.h>
#include <unistd.h>

#include <cstdlib>
#include <vector>

namespace kubus::bench {
namespace {

constexpr int32_t kWindowBytes = 1 << 30;
constexpr size_t kReadAheadBytes = 256 << 10;

template <class T>
std::unique_ptr<T, void (*)(T*)> from_pem(const std::string& text,
                                          T* (*parse)(BIO*, T**, pem_password_cb*, void*),
                                          void (*release)(T*)) {
  BIO* in = BIO_new_mem_buf(text.data(), static_cast<int>(text.size()));
  T* parsed = parse(in, nullptr, nullptr, nullptr);
  BIO_free(in);
  if (parsed == nullptr) abort_load("the kubeconfig has an invalid certificate or key");
  return {parsed, release};
}

int connect_to(const ApiAccess& access) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<uint16_t>(std::stoi(access.port)));
  int descriptor = socket(AF_INET, SOCK_STREAM, 0), on = 1;
  if (inet_pton(AF_INET, access.host.c_str(), &address.sin_addr) != 1 ||
      connect(descriptor, reinterpret_cast<sockaddr*>(&address), sizeof address) != 0)
    abort_load(fmt::format("can't connect to {}:{}", access.host, access.port));
  setsockopt(descriptor, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  return descriptor;
}

std::string_view bytes_as_text(const uint8_t* data, size_t size) {
  return {reinterpret_cast<const char*>(data), size};
}

Receiver* receiver_of(nghttp2_session* session, int32_t stream) {
  return static_cast<Receiver*>(nghttp2_session_get_stream_user_data(session, stream));
}

int on_header(nghttp2_session* session, const nghttp2_frame* frame, const uint8_t* name,
              size_t name_size, const uint8_t* value, size_t value_size, uint8_t, void*) {
  if (bytes_as_text(name, name_size) != ":status") return 0;
  int status = std::stoi(std::string(bytes_as_text(value, value_size)));
  receiver_of(session, frame->hd.stream_id)->on_status(status);
  return 0;
}

int on_data(nghttp2_session* session, uint8_t, int32_t stream, const uint8_t* data, size_t size,
            void*) {
  receiver_of(session, stream)->on_data(bytes_as_text(data, size));
  return 0;
}

int on_close(nghttp2_session* session, int32_t stream, uint32_t error, void*) {
  if (error != NGHTTP2_NO_ERROR) abort_load(nghttp2_http2_strerror(error));
  receiver_of(session, stream)->on_end();
  return 0;
}

// The source is a string, which is deleted at its end.
ssize_t read_body(nghttp2_session*, int32_t, uint8_t* out, size_t room, uint32_t* flags,
                  nghttp2_data_source* source, void*) {
  auto* rest = static_cast<std::string*>(source->ptr);
  size_t size = rest->copy(reinterpret_cast<char*>(out), room);
  if (rest->erase(0, size).empty()) {
    *flags |= NGHTTP2_DATA_FLAG_EOF;
    delete rest;
  }
  return static_cast<ssize_t>(size);
}

nghttp2_nv header_field(std::string_view name, std::string_view value) {
  auto bytes = [](std::string_view s) {
    return reinterpret_cast<uint8_t*>(const_cast<char*>(s.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

}  // namespace

void abort_load(const std::string& why) {
  fmt::print(stderr, "{}\n", why);
  std::exit(1);
}

TlsContext tls_context(const ApiAccess& access) {
  TlsContext tls(SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
  X509_STORE_add_cert(SSL_CTX_get_cert_store(tls.get()),
                      from_pem(access.ca, PEM_read_bio_X509, X509_free).get());
  SSL_CTX_use_certificate(tls.get(),
                          from_pem(access.certificate, PEM_read_bio_X509, X509_free).get());
  SSL_CTX_use_PrivateKey(tls.get(),
                         from_pem(access.key, PEM_read_bio_PrivateKey, EVP_PKEY_free).get());
  SSL_CTX_set_verify(tls.get(), SSL_VERIFY_PEER, nullptr);
  SSL_CTX_set_read_ahead(tls.get(), 1);
  return tls;
}

StreamConnection::StreamConnection(const ApiAccess& access, SSL_CTX* tls,
                                   const std::string& protocol)
    : authority_(fmt::format("{}:{}", access.host, access.port)), ssl_(SSL_new(tls)) {
  std::string offer = static_cast<char>(protocol.size()) + protocol;
  SSL_set_alpn_protos(ssl_, reinterpret_cast<const uint8_t*>(offer.data()),
                      static_cast<unsigned>(offer.size()));
  if (protocol == "h2") SSL_set_default_read_buffer_len(ssl_, kReadAheadBytes);
  SSL_set_fd(ssl_, connect_to(access));
  if (SSL_connect(ssl_) != 1) abort_load("the TLS handshake failed");
  fcntl(descriptor(), F_SETFL, O_NONBLOCK);
  if (protocol != "h2") return;
  const uint8_t* chosen = nullptr;
  unsigned size = 0;
  SSL_get0_alpn_selected(ssl_, &chosen, &size);
  if (bytes_as_text(chosen, size) != protocol) abort_load("the server doesn't offer HTTP/2");
  start_http2();
}

StreamConnection::~StreamConnection() {
  nghttp2_session_del(session_);
  close(descriptor());
  SSL_free(ssl_);
}

void StreamConnection::start_http2() {
  nghttp2_session_callbacks* callbacks = nullptr;
  nghttp2_session_callbacks_new(&callbacks);
  nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
  nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_close);
  nghttp2_session_client_new(&session_, callbacks, nullptr);
  nghttp2_session_callbacks_del(callbacks);
  nghttp2_settings_entry window{NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kWindowBytes};
  nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, &window, 1);
  nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0, kWindowBytes);
}

void StreamConnection::get(const std::string& path, Receiver* receiver) {
  if (session_ != nullptr) return submit("GET", path, nullptr, receiver);
  receiver_ = receiver;
  write(fmt::format("GET {} HTTP/1.1\r\nHost: {}\r\n\r\n", path, authority_));
}

void StreamConnection::post(const std::string& path, std::string object, Receiver* receiver) {
  nghttp2_data_provider body{{.ptr = new std::string(std::move(object))}, read_body};
  submit("POST", path, &body, receiver);
}

void StreamConnection::submit(const char* method, const std::string& path,
                              const nghttp2_data_provider* body, Receiver* receiver) {
  std::vector fields{header_field(":method", method), header_field(":scheme", "https"),
                     header_field(":authority", authority_), header_field(":path", path)};
  if (body != nullptr) fields.push_back(header_field("content-type", "application/json"));
  int stream =
      nghttp2_submit_request(session_, nullptr, fields.data(), fields.size(), body, receiver);
  if (stream < 0) abort_load(nghttp2_strerror(stream));
  flush();
}

void StreamConnection::flush() {
  std::string out;
  const uint8_t* data = nullptr;
  for (ssize_t size = 0; (size = nghttp2_session_mem_send(session_, &data)) > 0;)
    out += bytes_as_text(data, static_cast<size_t>(size));
  if (!out.empty()) write(out);
}

void StreamConnection::write(std::string_view bytes) {
  for (int result = 0;
       (result = SSL_write(ssl_, bytes.data(), static_cast<int>(bytes.size()))) <= 0;) {
    if (SSL_get_error(ssl_, result) != SSL_ERROR_WANT_WRITE) abort_load("a write failed");
    pollfd room{descriptor(), POLLOUT, 0};
    poll(&room, 1, -1);
  }
}

void StreamConnection::read() {
  uint8_t record[16 << 10];
  do {
    int result = SSL_read(ssl_, record, sizeof record);
    if (result <= 0 && SSL_get_error(ssl_, result) == SSL_ERROR_WANT_READ) break;
    if (result <= 0) abort_load("the server closed a connection");
    auto size = static_cast<size_t>(result);
    if (session_ == nullptr) {
      parse_chunks(bytes_as_text(record, size));
    } else if (nghttp2_session_mem_recv(session_, record, size) < 0) {
      abort_load("the server sent invalid HTTP/2");
    }
  } while (SSL_has_pending(ssl_) != 0);
  if (session_ != nullptr) flush();
}

void StreamConnection::parse_chunks(std::string_view bytes) {
  while (!bytes.empty()) {
    if (std::string_view piece = bytes.substr(0, chunk_left_); !piece.empty()) {
      receiver_->on_data(piece);
      chunk_left_ -= piece.size();
      bytes.remove_prefix(piece.size());
      continue;
    }
    size_t end = bytes.find('\n');
    line_ += bytes.substr(0, end);
    if (end == bytes.npos) return;
    bytes.remove_prefix(end + 1);
    if (line_ == "\r") {  // ends the head or a chunk
      in_body_ = true;
    } else if (in_body_) {
      chunk_left_ = std::stoul(line_, nullptr, 16);
      if (chunk_left_ == 0) receiver_->on_end();
    } else if (line_.starts_with("HTTP/")) {
      receiver_->on_status(std::stoi(line_.substr(line_.find(' '))));
    }
    line_.clear();
  }
}

}  // namespace kubus::bench
