#include "services/common/net/reach/connections.h"

namespace kubus::reach {
namespace {

constexpr bus::Duration kConnectionAge = std::chrono::seconds(50);
constexpr bus::Duration kSweepInterval = std::chrono::seconds(10);
constexpr size_t kMaxIdleConnections = 128;  // for each server

}  // namespace

Result<Connection> Connections::take(const Server& server, stream::Stream::Handlers handlers) {
  auto at = pools_.find(server);
  if (at == pools_.end()) {
    auto tls = stream::TlsClient::create({server_name(server.to), server.ca_pem, server.insecure,
                                          server.certificate_pem, server.key_pem});
    if (!tls) return tls.error();
    if (pools_.empty()) sweep_ = clock_.after(kSweepInterval, [this] { sweep(); });
    at = pools_.emplace(server, Pool{*std::move(tls), {}}).first;
  }
  Pool& pool = at->second;
  pool.used = true;
  if (pool.idle.empty()) {
    auto open = [&](stream::Stream::Handlers h) { return dialer_.dial(server.to, std::move(h)); };
    return Connection{pool.tls.connect(open, std::move(handlers)), clock_.now()};
  }
  Connection kept = std::move(pool.idle.back());
  pool.idle.pop_back();
  kept.stream->listen(std::move(handlers));
  kept.was_kept = true;
  return kept;
}

void Connections::keep(const Server& server, Connection connection) {
  auto pool = pools_.find(server);
  if (pool == pools_.end() || pool->second.idle.size() >= kMaxIdleConnections ||
      clock_.now() - connection.dialed > kConnectionAge)
    return;
  std::list<Connection>* idle = &pool->second.idle;
  auto at = idle->insert(idle->end(), std::move(connection));
  stream::Stream::Handlers h;
  h.data = [idle, at](stream::Channel, std::string_view) { idle->erase(at); };
  h.ended = [idle, at](const stream::End&) { idle->erase(at); };
  at->stream->listen(std::move(h));
}

void Connections::drop(const Server& server) {
  if (auto pool = pools_.find(server); pool != pools_.end()) pool->second.idle.clear();
}

void Connections::sweep() {
  for (auto at = pools_.begin(); at != pools_.end();) {
    Pool& pool = at->second;
    pool.idle.remove_if(
        [this](const Connection& c) { return clock_.now() - c.dialed > kConnectionAge; });
    bool unused = !std::exchange(pool.used, false) && pool.idle.empty();
    at = unused ? pools_.erase(at) : std::next(at);
  }
  if (!pools_.empty()) sweep_ = clock_.after(kSweepInterval, [this] { sweep(); });
}

}  // namespace kubus::reach
