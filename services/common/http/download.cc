#include "services/common/http/download.h"

#include <openssl/pem.h>
#include <openssl/ssl.h>

#include <array>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/ssl.hpp>
#include <boost/beast/core.hpp>
#include <boost/beast/http.hpp>
#include <boost/beast/ssl.hpp>
#include <charconv>
#include <limits>
#include <optional>

#include "schemas/lib/base/strings.h"

namespace kubus::http {

namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;
using tcp = asio::ip::tcp;
using boost::system::error_code;

constexpr size_t kPieceBytes = 256 << 10;
constexpr unsigned kHttp11 = 11;

Result<tcp::endpoint> endpoint_of(const std::string& server) {
  size_t colon = server.rfind(':');
  uint16_t port = 0;
  error_code code;
  auto address = asio::ip::make_address(server.substr(0, colon), code);
  const char* end = server.data() + server.size();
  bool valid = !code && colon != std::string::npos &&
               std::from_chars(server.data() + colon + 1, end, port).ptr == end && port > 0;
  if (!valid) return Error(Code::kBadRequest, "\"" + server + "\" isn't ADDRESS:PORT");
  return tcp::endpoint(address, port);
}

// Returns whether the only fault is an unknown authority that `trusts` accepts.
bool accept_authority(X509_STORE_CTX* chain,
                      const std::function<bool(const std::string&)>& trusts) {
  if (!trusts || X509_STORE_CTX_get_error(chain) != X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN)
    return false;
  std::unique_ptr<BIO, decltype(&BIO_free_all)> pem(BIO_new(BIO_s_mem()), BIO_free_all);
  PEM_write_bio_X509(pem.get(), X509_STORE_CTX_get_current_cert(chain));
  char* data = nullptr;
  long size = BIO_get_mem_data(pem.get(), &data);
  if (!trusts(std::string(data, static_cast<size_t>(size)))) return false;
  X509_STORE_CTX_set_error(chain, X509_V_OK);
  return true;
}

}  // namespace

struct Downloader::Impl {
  Impl(asio::io_context& l, DownloadOptions o)
      : loop(l), options(std::move(o)), tls(asio::ssl::context::tls_client) {}

  Status set_tls() {
    error_code code;
    auto failed = [&](const std::string& file) {
      return Error(Code::kUnavailable, file + ": " + code.message());
    };
    asio::ssl::context fresh(asio::ssl::context::tls_client);
    SSL_CTX_set_min_proto_version(fresh.native_handle(), TLS1_2_VERSION);
    if (!options.trusts && fresh.load_verify_file(options.ca_file, code))
      return failed(options.ca_file);
    if (!options.certificate_file.empty()) {
      if (fresh.use_certificate_chain_file(options.certificate_file, code))
        return failed(options.certificate_file);
      if (fresh.use_private_key_file(options.key_file, asio::ssl::context::pem, code))
        return failed(options.key_file);
    }
    fresh.set_verify_mode(asio::ssl::verify_peer, code);
    tls = std::move(fresh);
    return {};
  }

  // Keeps the previous files while they are being replaced.
  asio::ssl::context& current_tls() {
    (void)set_tls();
    return tls;
  }

  asio::io_context& loop;
  DownloadOptions options;
  asio::ssl::context tls;
};

namespace {

class Transfer : public std::enable_shared_from_this<Transfer> {
 public:
  Transfer(Downloader::Impl& owner, Downloader::Handlers handlers)
      : stream_(owner.loop, owner.current_tls()),
        max_silence_(owner.options.max_silence),
        trusts_(owner.options.trusts),
        handlers_(std::move(handlers)) {
    parser_.body_limit(std::numeric_limits<uint64_t>::max());
  }

  using Message = beast::http::request<beast::http::string_body>;
  void start(const std::string& server, Message request, const Headers& headers);
  void pause(bool on) {
    paused_ = on;
    if (!on && waiting_) read();
  }
  void drop() {
    handlers_ = {};
    beast::get_lowest_layer(stream_).close();
  }

 private:
  // Returns a callback that continues with `next` unless the step failed or nobody waits any more.
  auto then(const char* step, void (Transfer::*next)()) {
    return [self = shared_from_this(), step, next](error_code code, auto&&...) {
      if (!self->handlers_.end) return;
      if (code)
        return self->finish(Error(Code::kUnavailable, step + (": " + self->describe(code))));
      (self.get()->*next)();
    };
  }
  std::string describe(const error_code& code) {
    long fault = SSL_get_verify_result(stream_.native_handle());
    if (fault == X509_V_OK) return code.message();
    bool time = fault == X509_V_ERR_CERT_NOT_YET_VALID || fault == X509_V_ERR_CERT_HAS_EXPIRED;
    return code.message() + ": " + X509_verify_cert_error_string(fault) +
           (time ? "; check the clocks of both machines" : "");
  }
  void limit_silence() { beast::get_lowest_layer(stream_).expires_after(max_silence_); }
  void shake_hands();
  void send();
  void read_header();
  void on_header();
  void read();
  void on_read(error_code code);
  void finish(Status status);

  beast::ssl_stream<beast::tcp_stream> stream_;
  std::chrono::milliseconds max_silence_;
  std::function<bool(const std::string&)> trusts_;
  Downloader::Handlers handlers_;
  Message request_;
  beast::http::response_parser<beast::http::buffer_body> parser_;
  beast::flat_buffer buffer_;
  std::array<char, kPieceBytes> piece_;
  bool paused_ = false, waiting_ = false;
};

void Transfer::start(const std::string& server, Message request, const Headers& headers) {
  request_ = std::move(request);
  request_.prepare_payload();
  request_.set(beast::http::field::host, server);
  request_.set(beast::http::field::connection, "close");
  for (const auto& [name, value] : headers) request_.set(name, value);
  auto endpoint = endpoint_of(server);
  if (!endpoint) {
    asio::post(stream_.get_executor(), [self = shared_from_this(), error = endpoint.error()] {
      if (self->handlers_.end) self->finish(error);
    });
    return;
  }
  asio::ssl::host_name_verification named(endpoint->address().to_string());
  stream_.set_verify_callback([this, named](bool good, asio::ssl::verify_context& chain) {
    return named(good || accept_authority(chain.native_handle(), trusts_), chain);
  });
  limit_silence();
  beast::get_lowest_layer(stream_).async_connect(*endpoint,
                                                 then("connecting", &Transfer::shake_hands));
}

void Transfer::shake_hands() {
  limit_silence();
  stream_.async_handshake(asio::ssl::stream_base::client, then("TLS", &Transfer::send));
}

void Transfer::send() {
  limit_silence();
  beast::http::async_write(stream_, request_, then("sending", &Transfer::read_header));
}

void Transfer::read_header() {
  limit_silence();
  beast::http::async_read_header(stream_, buffer_, parser_,
                                 then("waiting for the answer", &Transfer::on_header));
}

void Transfer::on_header() {
  Headers headers;
  for (const auto& field : parser_.get())
    headers.emplace_back(
        to_lower(std::string_view(field.name_string().data(), field.name_string().size())),
        std::string(field.value()));
  auto begin = std::move(handlers_.begin);
  begin(static_cast<int>(parser_.get().result_int()), headers);
  if (handlers_.end) read();
}

void Transfer::read() {
  waiting_ = paused_;
  if (paused_) return;
  if (parser_.is_done()) return finish({});
  parser_.get().body().data = piece_.data();
  parser_.get().body().size = piece_.size();
  limit_silence();
  beast::http::async_read_some(
      stream_, buffer_, parser_,
      [self = shared_from_this()](error_code code, size_t) { self->on_read(code); });
}

void Transfer::on_read(error_code code) {
  if (!handlers_.end) return;
  if (code == beast::http::error::need_buffer) code = {};
  size_t n = piece_.size() - parser_.get().body().size;
  // A copy, because the function may end this.
  if (n > 0) {
    auto data = handlers_.data;
    data({piece_.data(), n});
  }
  if (!handlers_.end) return;
  if (code) return finish(Error(Code::kUnavailable, "reading: " + code.message()));
  beast::get_lowest_layer(stream_).expires_never();
  read();
}

void Transfer::finish(Status status) {
  auto end = std::move(handlers_.end);
  drop();
  end(std::move(status));
}

class DownloadHandle final : public Download {
 public:
  explicit DownloadHandle(std::shared_ptr<Transfer> transfer) : transfer_(std::move(transfer)) {}
  ~DownloadHandle() override { transfer_->drop(); }
  void pause(bool on) override { transfer_->pause(on); }

 private:
  std::shared_ptr<Transfer> transfer_;
};

}  // namespace

Downloader::Downloader(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Downloader::~Downloader() = default;

Result<std::unique_ptr<Downloader>> Downloader::create(asio::io_context& loop,
                                                       DownloadOptions options) {
  auto impl = std::make_unique<Impl>(loop, std::move(options));
  if (Status s = impl->set_tls(); !s) return s.error();
  return std::unique_ptr<Downloader>(new Downloader(std::move(impl)));
}

std::unique_ptr<Download> Downloader::get(const std::string& server, const std::string& target,
                                          const Headers& headers, Handlers handlers) {
  auto transfer = std::make_shared<Transfer>(*impl_, std::move(handlers));
  transfer->start(server, {beast::http::verb::get, target, kHttp11}, headers);
  return std::make_unique<DownloadHandle>(std::move(transfer));
}

std::unique_ptr<Download> Downloader::post(const std::string& server, const std::string& target,
                                           const Headers& headers, std::string body,
                                           Handlers handlers) {
  auto transfer = std::make_shared<Transfer>(*impl_, std::move(handlers));
  transfer->start(server, {beast::http::verb::post, target, kHttp11, std::move(body)}, headers);
  return std::make_unique<DownloadHandle>(std::move(transfer));
}

}  // namespace kubus::http
