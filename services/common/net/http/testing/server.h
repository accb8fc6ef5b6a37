// A server on a loopback port, and a client of TLS for it.
#pragma once

#include <gtest/gtest.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509.h>

#include <boost/asio.hpp>
#include <boost/asio/ssl.hpp>
#include <filesystem>
#include <future>
#include <thread>

#include "services/common/net/http/http.h"

namespace kubus::http {

namespace asio = boost::asio;
using asio::ip::tcp;

// A folder with a key and a certificate signed with it.
class Identity {
 public:
  Identity() : folder_(std::filesystem::temp_directory_path() / "kubus-server-XXXXXX") {
    std::string path = folder_.string();
    EXPECT_NE(mkdtemp(path.data()), nullptr);
    folder_ = path;
    renew();
  }
  ~Identity() { std::filesystem::remove_all(folder_); }
  // Replaces the files with those of a new key, as `kubus up` does.
  void renew() {
    EVP_PKEY* key = EVP_EC_gen("P-256");
    X509* x = X509_new();
    X509_gmtime_adj(X509_getm_notBefore(x), 0);
    X509_gmtime_adj(X509_getm_notAfter(x), 3600);
    X509_set_pubkey(x, key);
    X509_NAME* name = X509_get_subject_name(x);
    const auto* text = reinterpret_cast<const unsigned char*>("localhost");
    X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_ASC, text, -1, -1, 0);
    X509_set_issuer_name(x, name);
    X509_sign(x, key, EVP_sha256());
    FILE* file = std::fopen((certificate() + ".new").c_str(), "w");
    PEM_write_X509(file, x);
    std::fclose(file);
    file = std::fopen((this->key() + ".new").c_str(), "w");
    PEM_write_PrivateKey(file, key, nullptr, nullptr, 0, nullptr, nullptr);
    std::fclose(file);
    for (const std::string& path : {certificate(), this->key()})
      std::filesystem::rename(path + ".new", path);
    X509_free(x);
    EVP_PKEY_free(key);
  }
  std::string certificate() const { return folder_ / "tls.crt"; }
  std::string key() const { return folder_ / "tls.key"; }

 private:
  std::filesystem::path folder_;
};

struct Silent : bus::Log {
  void write(bus::Level, std::string_view) override {}
};

// A client that the test controls step by step.
class Client {
 public:
  // `protocols`: those offered by ALPN, each after its length.
  explicit Client(uint16_t port, std::string_view protocols = "", const Identity* own = nullptr)
      : stream_(loop_, tls_) {
    SSL* ssl = stream_.native_handle();
    SSL_set_alpn_protos(ssl, as_bytes(protocols).data(), static_cast<unsigned>(protocols.size()));
    if (own != nullptr) {
      SSL_use_certificate_file(ssl, own->certificate().c_str(), SSL_FILETYPE_PEM);
      SSL_use_PrivateKey_file(ssl, own->key().c_str(), SSL_FILETYPE_PEM);
    }
    stream_.next_layer().connect({asio::ip::address_v4::loopback(), port});
    stream_.next_layer().set_option(tcp::no_delay(true));
    stream_.handshake(asio::ssl::stream_base::client);
  }
  std::string protocol() {
    const unsigned char* name = nullptr;
    unsigned size = 0;
    SSL_get0_alpn_selected(stream_.native_handle(), &name, &size);
    return {name, name + size};
  }
  // Returns the content of the next TLS record, or "" at the connection's end.
  std::string read_record() {
    std::string out(16 << 10, '\0');
    boost::system::error_code ended;
    out.resize(stream_.read_some(asio::buffer(out), ended));
    return out;
  }
  // Returns false if the server has closed the connection.
  bool write(std::string_view bytes) {
    boost::system::error_code failed;
    asio::write(stream_, asio::buffer(bytes), failed);
    return !failed;
  }
  std::string read_until(std::string_view end) {
    std::string out;
    size_t n = asio::read_until(stream_, asio::dynamic_buffer(rest_), std::string(end));
    out = rest_.substr(0, n);
    rest_.erase(0, n);
    return out;
  }
  std::string read_all() {
    boost::system::error_code ended;
    asio::read(stream_, asio::dynamic_buffer(rest_), ended);
    return std::exchange(rest_, "");
  }
  // A digest of the server's key.
  std::string server_key() {
    unsigned char digest[EVP_MAX_MD_SIZE];
    unsigned size = 0;
    X509* certificate = SSL_get0_peer_certificate(stream_.native_handle());
    X509_pubkey_digest(certificate, EVP_sha256(), digest, &size);
    return {digest, digest + size};
  }
  void pause(std::chrono::milliseconds time) { asio::steady_timer(loop_, time).wait(); }

 private:
  asio::io_context loop_;
  asio::ssl::context tls_{asio::ssl::context::tls_client};
  asio::ssl::stream<tcp::socket> stream_;
  std::string rest_;
};

struct ServerTest : testing::Test {
  ~ServerTest() override {
    asio::post(loop, [this] {
      server.reset();
      loop.stop();
    });
    if (thread.joinable()) thread.join();
  }
  void serve(HttpServer::Handler handler, HttpOptions options = {}) {
    options.certificate_file = options.client_ca_file = identity.certificate();
    options.key_file = identity.key();
    server = std::make_unique<HttpServer>(loop, log, options, std::move(handler));
    Status started = server->start();
    ASSERT_TRUE(started) << started.error().message;
    thread = std::thread([this] {
      auto work = asio::make_work_guard(loop);
      loop.run();
    });
  }
  // Runs the function in the server's loop and waits for it.
  void in_loop(const std::function<void()>& f) { asio::post(loop, asio::use_future(f)).get(); }

  Identity identity;
  Silent log;
  asio::io_context loop;
  std::unique_ptr<HttpServer> server;
  std::thread thread;
};

inline void answer_sizes(const std::shared_ptr<Exchange>& e) {
  const HttpRequest& r = e->request();
  e->respond(200, "text/plain",
             std::to_string(r.query_value("q").size()) + " " +
                 std::to_string(r.header("x-large").size()) + " " + std::to_string(r.body.size()),
             {});
}

}  // namespace kubus::http
