// Loads on the gateway over HTTPS, with the certificate of a kubeconfig. usage:
//   https-load KUBECONFIG create CONNECTIONS SECONDS
//     creates of ConfigMaps with 1 KiB, as store-load creates them
//   https-load KUBECONFIG get PATH SECONDS
//     latency of a GET on one connection, 20 times a second; SIGTERM ends it early
//   https-load KUBECONFIG list PATH CLIENTS
//     one GET by each client, all at once
//   https-load KUBECONFIG gets PATH MILLISECONDS
//     GETs without a pause on 16 connections
// With BEARER_TOKEN in the environment, that replaces the certificate.
// Prints one line of JSON. `objects` and `bytes` belong to the smallest response.
#include <algorithm>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <csignal>
#include <cstdlib>
#include <functional>

#include "tests/bench/https/client.h"
#include "tests/bench/load.h"

namespace {

using namespace kubus::bench;

constexpr size_t kValueBytes = 1024;
constexpr size_t kReportedErrors = 3;
constexpr std::chrono::milliseconds kBetweenGets{50};  // else the GETs are a load themselves
constexpr std::chrono::milliseconds kAfterError{100};

volatile std::sig_atomic_t terminated = 0;

template <class T>
using Awaitable = boost::asio::awaitable<T>;

// What all connections measure.
class Results {
 public:
  // Awaits a response, and returns whether the request succeeded.
  Awaitable<bool> measure(Awaitable<ApiResponse> request) {
    int64_t sent = now_ns();
    ApiResponse response = co_await std::move(request);
    int64_t latency = now_ns() - sent;
    if (!response.ok()) {
      if (failed_++ < kReportedErrors)
        std::fprintf(stderr, "request failed: %u %s\n", response.status, response.error.c_str());
      co_return false;
    }
    objects_ = latencies_.empty() ? response.objects : std::min(objects_, response.objects);
    bytes_ = latencies_.empty() ? response.bytes : std::min(bytes_, response.bytes);
    latencies_.push_back(latency);
    co_return true;
  }

  // Returns the exit code: 1 if no request succeeded.
  int print() {
    print_figures(now_ns() - began_, latencies_,
                  {{"failed", failed_}, {"objects", objects_}, {"bytes", bytes_}});
    return latencies_.empty() ? 1 : 0;
  }

 private:
  const int64_t began_ = now_ns();
  std::vector<int64_t> latencies_;
  size_t failed_ = 0, objects_ = 0, bytes_ = 0;
};

using Work = std::function<Awaitable<void>(ApiClient&, Results&)>;

// Connects the clients, and then runs `work` with all of them at once. They share a thread, as the
// writers of store-load do: threads would take more time than the requests.
int run_clients(const ApiAccess& access, int count, const Work& work) {
  boost::asio::io_context loop(1);
  std::vector<std::unique_ptr<ApiClient>> clients;
  for (int i = 0; i < count; ++i) clients.push_back(std::make_unique<ApiClient>(loop, access));
  for (auto& client : clients) {  // one after another, else slow handshakes exceed their time
    boost::asio::co_spawn(loop, client->connect(), boost::asio::detached);
    loop.run();
    loop.restart();
  }
  Results results;
  for (auto& client : clients)
    boost::asio::co_spawn(loop, work(*client, results), boost::asio::detached);
  loop.run();
  return results.print();
}

Awaitable<void> pause(std::chrono::milliseconds time) {
  boost::asio::steady_timer timer(co_await boost::asio::this_coro::executor, time);
  co_await timer.async_wait(boost::asio::use_awaitable);
}

std::string config_map(const std::string& name) {
  return R"({"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":")" + name +
         R"("},"data":{"version":"0","value":")" + std::string(kValueBytes, 'x') + R"("}})";
}

int create(const ApiAccess& access, int connections, int seconds) {
  const auto seed = static_cast<uint64_t>(now_ns());
  uint64_t next = 0;
  return run_clients(
      access, connections, [&](ApiClient& client, Results& results) -> Awaitable<void> {
        int64_t end = now_ns() + int64_t{seconds} * 1'000'000'000;
        while (now_ns() < end) {
          std::string object = config_map(random_name(seed, next++));
          bool created = co_await results.measure(
              client.post("/api/v1/namespaces/default/configmaps", std::move(object)));
          if (!created) co_await pause(kAfterError);
        }
      });
}

int get(const ApiAccess& access, const std::string& path, int seconds) {
  std::signal(SIGTERM, [](int) { terminated = 1; });
  return run_clients(access, 1, [&](ApiClient& client, Results& results) -> Awaitable<void> {
    int64_t end = now_ns() + int64_t{seconds} * 1'000'000'000;
    while (!terminated && now_ns() < end) {
      co_await results.measure(client.get(path));
      co_await pause(kBetweenGets);
    }
  });
}

int gets(const ApiAccess& access, const std::string& path, int milliseconds) {
  constexpr int kConnections = 16;
  return run_clients(access, kConnections,
                     [&](ApiClient& client, Results& results) -> Awaitable<void> {
                       int64_t end = now_ns() + int64_t{milliseconds} * 1'000'000;
                       while (now_ns() < end) co_await results.measure(client.get(path));
                     });
}

int list(const ApiAccess& access, const std::string& path, int clients) {
  return run_clients(access, clients, [&](ApiClient& client, Results& results) -> Awaitable<void> {
    co_await results.measure(client.get(path));
  });
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 5) return 2;
  ApiAccess access = read_kubeconfig(argv[1]);
  if (const char* token = std::getenv("BEARER_TOKEN")) access.token = token;
  std::string what = argv[2];
  int number = std::atoi(argv[4]);
  if (what == "create") return create(access, std::atoi(argv[3]), number);
  if (what == "get") return get(access, argv[3], number);
  if (what == "gets") return gets(access, argv[3], number);
  if (what == "list") return list(access, argv[3], number);
  return 2;
}
