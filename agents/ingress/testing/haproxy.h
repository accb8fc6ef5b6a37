// A real haproxy on loopback addresses, and servers behind it.
#pragma once

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

#include <filesystem>
#include <string>
#include <vector>

#include "agents/ingress/haproxy/control.h"

namespace kubus::ingress::testing {

inline sockaddr_in loopback(uint16_t port) {
  sockaddr_in out{};
  out.sin_family = AF_INET;
  out.sin_port = htons(port);
  out.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  return out;
}

// A process that answers every request with its name, and what it got if `repeats`. `head`: the
// status and the headers.
class Server {
 public:
  explicit Server(const std::string& name, bool repeats = false,
                  const std::string& head = "200 OK\r\nX-Own: own",
                  uint32_t address = INADDR_LOOPBACK) {
    int listener = ::socket(AF_INET, SOCK_STREAM, 0);
    sockaddr_in at = loopback(0);
    at.sin_addr.s_addr = htonl(address);
    socklen_t size = sizeof at;
    ::bind(listener, reinterpret_cast<sockaddr*>(&at), size);
    ::listen(listener, 16);
    ::getsockname(listener, reinterpret_cast<sockaddr*>(&at), &size);
    port = ntohs(at.sin_port);
    pid_ = ::fork();
    if (pid_ == 0) serve(listener, "HTTP/1.0 " + head + "\r\n\r\n" + name, repeats);
    ::close(listener);
  }
  ~Server() { ::kill(pid_, SIGKILL); }
  Server(const Server&) = delete;

  uint16_t port = 0;

 private:
  [[noreturn]] static void serve(int listener, const std::string& answer, bool repeats) {
    while (true) {
      int client = ::accept(listener, nullptr, nullptr);
      char request[1 << 18];
      ssize_t size = ::read(client, request, sizeof request);
      // After /keep, it closes the connection at the next request.
      if (size > 0 && std::string_view(request, size).starts_with("GET /keep ")) {
        constexpr std::string_view kKept = "HTTP/1.1 204 No Content\r\n\r\n";
        (void)!::write(client, kKept.data(), kKept.size());
        (void)!::read(client, request, sizeof request);
        size = 0;
      }
      std::string all = answer + (repeats && size > 0 ? "\n" + std::string(request, size) : "");
      if (size > 0 && all.find("GET /slow") == all.npos)
        (void)!::write(client, all.data(), all.size());
      if (all.find("GET /slow") != all.npos) ::sleep(1);
      ::close(client);
    }
  }
  pid_t pid_ = 0;
};

struct HaproxyTest : ::testing::Test {
  HaproxyTest() {
    settings.address = "127.0.0.1";
    settings.http_port = free_port();
    settings.https_port = free_port();
  }
  void SetUp() override {
    if (!std::filesystem::exists("/usr/sbin/haproxy")) GTEST_SKIP() << "haproxy isn't installed";
  }
  ~HaproxyTest() override {
    EXPECT_TRUE(Control(directory, 0).stop());
    std::filesystem::remove_all(directory);
    for (int fd : reservations) ::close(fd);
  }
  // Reserves a port until the test ends. Only a server that sets SO_REUSEADDR can listen on it.
  uint16_t free_port() {
    const int fd = reservations.emplace_back(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    const int on = 1;
    sockaddr_in at{};
    at.sin_family = AF_INET;
    socklen_t size = sizeof at;
    EXPECT_EQ(::bind(fd, reinterpret_cast<sockaddr*>(&at), size), 0);
    ::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    ::getsockname(fd, reinterpret_cast<sockaddr*>(&at), &size);
    return ntohs(at.sin_port);
  }

  void route(const std::string& host, PathMatch match, const std::string& path,
             const std::string& backend, bool https_only = false) {
    model.routes.push_back({host, match, path, backend, https_only});
    model.backends[backend];
  }
  // Returns the command count, or -1 for a reload.
  int apply() {
    Plan plan = make_plan(running, model, settings);
    Status s = control.apply(plan);
    EXPECT_TRUE(s) << s.error().message;
    running = {plan.files.id, plan.slots};
    auto real = control.resume();
    EXPECT_TRUE(real && *real == running);
    return plan.reload ? -1 : static_cast<int>(plan.commands.size());
  }
  // Sends a request without its version and last line; returns the whole answer.
  std::string exchange(const std::string& line, const std::string& headers, int port) const {
    int fd = ::socket(AF_INET, SOCK_STREAM, 0);
    sockaddr_in at = loopback(static_cast<uint16_t>(port));
    std::string text = line + " HTTP/1.0\r\n" + headers + "\r\n", out;
    if (::connect(fd, reinterpret_cast<sockaddr*>(&at), sizeof at) != 0) out = "no connection";
    (void)!::send(fd, text.data(), text.size(), MSG_NOSIGNAL);
    char room[4096];
    for (ssize_t n; (n = ::read(fd, room, sizeof room)) > 0;) out.append(room, n);
    ::close(fd);
    return out;
  }
  // The first line of the answer, or its body if that is "200 OK".
  std::string get(const std::string& host, const std::string& path) const {
    std::string out = exchange("GET " + path, "Host: " + host + "\r\n", settings.http_port);
    if (out.find(" 200 ") < out.find('\r')) return out.substr(out.find("\r\n\r\n") + 4);
    return out.substr(0, out.find('\r'));
  }

  static std::string make_directory() {
    std::string pattern = ::testing::TempDir() + "ingress-XXXXXX";
    return ::mkdtemp(pattern.data());
  }

  std::vector<int> reservations;
  std::string directory = make_directory();
  Control control{directory, 1'700'000'000};
  Settings settings;
  Model model;
  Running running;
};

}  // namespace kubus::ingress::testing
