#include "services/gateway/remote/remote_clients.h"

#include <boost/json.hpp>
#include <map>

#include "schemas/lib/options/program.h"
#include "services/gateway/remote/lane_relay.h"
#include "services/gateway/remote/request_relay.h"
#include "services/gateway/remote/stream_relay.h"
#include "services/gateway/remote/usage_relay.h"

namespace kubus::gateway {

class RemoteClients::Connection {
 public:
  Connection(RemoteClients* owner, std::shared_ptr<http::WebSocket> socket,
             const wire::RequestT& identity)
      : owner_(owner),
        socket_(std::move(socket)),
        peer_{owner->ports_, owner->client_, identity,
              [this](auto type, auto number, auto body) { send(type, number, body); },
              [this] { return socket_->queued_bytes(); }},
        requests_(
            peer_, [this](stream::Ticket ticket) { streams_.keep(std::move(ticket)); },
            [this] { set_pause(); }),
        streams_(peer_, owner->dialer_),
        usage_(peer_) {
    socket_->listen({.message = [this](std::string_view part, bool) { on_part(part); },
                     .room = [this] { on_room(); },
                     .gone = [this] { end(); }});
    const wire::IdentityT& user =
        identity.impersonate ? *identity.impersonate : *identity.on_behalf_of;
    boost::json::object hello{{"cluster", peer_.client.options().cluster.value()},
                              {"user", user.user},
                              {"release", version()}};
    send(remote::FrameType::kHello, 0, boost::json::serialize(hello));
  }
  ~Connection() { ended_ = true; }

  bool ended() const { return ended_; }

 private:
  void on_part(std::string_view part) {
    bool valid = reader_.add(part, [this](const remote::Frame& frame) {
      if (!ended_ && !take(frame)) end();
    });
    if (!valid) end();
    set_pause();
  }

  // Returns false if the frame is malformed.
  bool take(const remote::Frame& frame) {
    std::string_view text = as_text(frame.body.view());
    switch (frame.type) {
      case remote::FrameType::kRequest:
        return requests_.relay(frame.body.view());
      case remote::FrameType::kFollow:
        return follow(frame.number, remote::lane_of_pattern(peer_.client.subjects(), text));
      case remote::FrameType::kFollowFiltered:
        return !text.empty() && text.size() <= remote::kMaxNameBytes &&
               follow(frame.number, bus::LaneId{"", "", std::string(text), "", ""});
      case remote::FrameType::kUnfollow:
        lanes_.erase(frame.number);
        return true;
      case remote::FrameType::kUsage:
        return usage_.relay(frame.number, text);
      case remote::FrameType::kStream:
        streams_.on_frame(frame.number, text);
        return true;
      default:
        return true;
    }
  }

  bool follow(uint32_t number, std::optional<bus::LaneId> lane) {
    constexpr size_t kMaxLanes = 64;
    if (!lane) return false;
    if (lanes_.size() < kMaxLanes)
      return lanes_.try_emplace(number, peer_, number, *std::move(lane)).second;
    send(remote::FrameType::kRefused, number, "a connection to the gateway follows up to 64 lanes");
    return true;
  }

  void on_room() {
    set_pause();
    for (auto& [number, lane] : lanes_) lane.resume();
    usage_.resume();
  }

  void send(remote::FrameType type, uint32_t number, std::string_view body) {
    if (ended_) return;
    socket_->send(remote::write_frame(type, number, body));
    set_pause();
  }

  void set_pause() {
    bool pause = requests_.full() || !peer_.has_room();
    if (!ended_ && std::exchange(paused_, pause) != pause) socket_->pause(pause);
  }

  // One of this connection's functions is the caller.
  void end() {
    ended_ = true;
    owner_->erase_timer_ = peer_.ports.clock.after({}, [owner = owner_] {
      owner->connections_.remove_if([](const Connection& c) { return c.ended(); });
    });
  }

  RemoteClients* owner_;
  std::shared_ptr<http::WebSocket> socket_;
  bool ended_ = false, paused_ = false;
  RemotePeer peer_;
  remote::FrameReader reader_;
  RequestRelay requests_;
  StreamRelay streams_;
  UsageRelay usage_;
  std::map<uint32_t, LaneRelay> lanes_;
};

RemoteClients::RemoteClients(bus::Ports ports, kit::Client& client, stream::StreamDialer& dialer)
    : ports_(ports), client_(client), dialer_(dialer) {}
RemoteClients::~RemoteClients() = default;

void RemoteClients::serve(std::shared_ptr<http::WebSocket> socket, const wire::RequestT& identity) {
  connections_.emplace_back(this, std::move(socket), identity);
}

}  // namespace kubus::gateway
