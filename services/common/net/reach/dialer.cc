#include "services/common/net/reach/dialer.h"

#include <fmt/format.h>
#include <linux/rtnetlink.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstring>

#include "bus/kit/requests.h"
#include "schemas/core/v1/node_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/lifetime.h"
#include "schemas/lib/base/strings.h"
#include "services/common/net/bytestream/tcp.h"
#include "services/common/net/bytestream/tickets.h"
#include "services/common/net/http/name_lookup.h"
#include "services/common/net/reach/endpoints.h"

namespace kubus::reach {
namespace {

using stream::Stream;

// A NetworkPolicy may drop what comes from this machine, but never what comes from the Pod's node.
constexpr bus::Duration kDirectTime = std::chrono::milliseconds(250);
constexpr size_t kMaxTriedEndpoints = 3;

// Returns the length of the prefix by which the kernel routes the address; 0 if it has no route.
int route_bits(const ip::Address& address) {
  struct Message {
    nlmsghdr head;
    rtmsg route;
    rtattr attribute;
    std::array<uint8_t, 1024> data;
  } message{};
  std::vector<uint8_t> bytes = ip::bytes_of(address);
  std::ranges::copy(bytes, message.data.begin());
  message.attribute = {static_cast<uint16_t>(sizeof(rtattr) + bytes.size()), RTA_DST};
  message.route.rtm_family = ip::socket_family(address.family);
  message.route.rtm_flags = RTM_F_FIB_MATCH;
  message.head.nlmsg_len = static_cast<uint32_t>(offsetof(Message, data) + bytes.size());
  message.head.nlmsg_type = RTM_GETROUTE;
  message.head.nlmsg_flags = NLM_F_REQUEST;
  int kernel = ::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_ROUTE);
  if (kernel < 0) return 0;
  bool answered = ::send(kernel, &message, message.head.nlmsg_len, 0) > 0 &&
                  ::recv(kernel, &message, sizeof message, 0) > 0;
  ::close(kernel);
  bool routed =
      answered && message.head.nlmsg_type == RTM_NEWROUTE && message.route.rtm_type == RTN_UNICAST;
  return routed ? message.route.rtm_dst_len : 0;
}

// Whether this machine has a route to the node's Pods. A wider one leads to another network.
bool has_route_to(const Object& node, const std::string& host) {
  auto address = ip::parse_address(host);
  const auto* spec = node.as<core::v1::Node>()->spec();
  for (const auto* cidr : Elements(get(spec, &core::v1::NodeSpec::pod_cidrs))) {
    auto range = ip::parse_range(text_of(cidr));
    if (address && range && range->contains(*address))
      return route_bits(*address) >= std::max(1, ip::bits_of(*range));
  }
  return false;
}

struct DialerParts {
  boost::asio::io_context& loop;
  bus::Ports ports;
  kit::Client& client;
  stream::StreamDialer& streams;
};

// Finds a way to the destination, and then passes on the stream's calls.
class DialedStream final : public Stream {
 public:
  DialedStream(const DialerParts& parts, Destination to, Handlers handlers)
      : parts_(parts), to_(std::move(to)), handlers_(std::move(handlers)) {
    if (to_.service.empty()) {
      candidates_ = {{to_.host, to_.port}};
      try_next(Error(Code::kUnavailable, ""));
      return;
    }
    parts_.client.get({&schema::builtin_kind("", "services"), to_.ns, to_.service},
                      attempt_.bind([this](auto service) { on_service(service); }));
  }

  void listen(Handlers handlers) override {
    if (open_) return inner_->listen(std::move(handlers));
    handlers_ = std::move(handlers);
  }
  void open() override {}
  void write(stream::Channel channel, std::string_view bytes) override {
    if (open_) return inner_->write(channel, bytes);
    unsent_.append(bytes);
  }
  void close(stream::Channel channel) override {
    if (open_) inner_->close(channel);
  }
  size_t queued() const override { return open_ ? inner_->queued() : unsent_.size(); }
  void consumed(size_t bytes) override {
    if (open_) inner_->consumed(bytes);
  }
  void end(stream::End end) override {
    if (open_) return inner_->end(std::move(end));
    abandon();
  }

 private:
  void abandon() {
    attempt_.end_callbacks();
    timer_.reset();
    lookup_.reset();
    inner_.reset();
  }

  void on_service(const Result<Object>& service) {
    if (!service) return try_next(service.error());
    auto on_slices = [this, service = *service](const Result<kit::Page>& slices) {
      if (!slices) return try_next(slices.error());
      auto ready = endpoints_of(service, slices->items, to_.port);
      if (!ready) return try_next(ready.error());
      while (!ready->empty() && candidates_.size() < kMaxTriedEndpoints) {
        std::swap((*ready)[parts_.ports.random.below(ready->size())], ready->back());
        candidates_.push_back(std::move(ready->back()));
        ready->pop_back();
      }
      try_next(Error(Code::kUnavailable, ""));
    };
    parts_.client.list_all(schema::builtin_kind("discovery.k8s.io", "endpointslices"), to_.ns,
                           slices_of(to_.service), "", attempt_.bind(on_slices));
  }

  // Reports `why` the last attempt failed if no candidate is left. May destroy this.
  void try_next(const Error& why) {
    stream::End failure{Error(Code::kUnavailable, why.message)};
    abandon();
    if (candidates_.empty()) {
      if (auto ended = std::move(handlers_.ended)) ended(failure);
      return;
    }
    present_ = std::move(candidates_.back());
    candidates_.pop_back();
    if (!ip::parse_address(present_.host)) return look_up();
    if (present_.pod.empty()) return connect_directly();
    if (present_.node.empty()) return connect_through_node();
    parts_.client.get({&schema::builtin_kind("", "nodes"), "", present_.node},
                      attempt_.bind([this](auto node) { on_node(node); }));
  }

  void look_up() {
    lookup_ = std::make_unique<http::NameLookup>(
        parts_.loop, present_.host, [this](const http::NameLookup::Found& found) {
          for (size_t i = found.addresses.size(); i-- > 0;) {
            std::string address = found.addresses[i].to_string();
            if (ip::parse_address(address)) candidates_.push_back({address, present_.port});
          }
          try_next(Error(Code::kUnavailable,
                         fmt::format("resolving {}: {}", present_.host, found.error.message())));
        });
  }

  void on_node(const Result<Object>& node) {
    if (!node || !has_route_to(*node, present_.host)) return connect_through_node();
    timer_ = parts_.ports.clock.after(kDirectTime, [this] { connect_through_node(); });
    connect_directly();
  }

  void connect_directly() {
    using Dialed = Result<std::unique_ptr<Stream>>;
    stream::dial_tcp(parts_.loop, present_.host, present_.port, attempt_.bind([this](Dialed tcp) {
      if (!tcp && !present_.pod.empty()) return connect_through_node();
      if (!tcp) return try_next(tcp.error());
      inner_ = *std::move(tcp);
      on_open();
    }));
  }

  void connect_through_node() {
    abandon();
    wire::RequestT request =
        kit::request_for(wire::Verb::Connect, {&schema::builtin_kind("", "pods"), to_.ns,
                                               fmt::format("{}:{}", present_.pod, present_.port)});
    wire::OperationT& op = *request.operations[0];
    op.subresource = "proxy";
    op.connect = std::make_unique<wire::ConnectT>();
    op.connect->command = {"GET"};
    parts_.client.call(std::move(request),
                       attempt_.bind([this](auto answer) { on_ticket(answer); }));
  }

  void on_ticket(const Result<kit::Answer>& answer) {
    Status status = answer ? kit::status_of(answer->outcome()) : Status(answer.error());
    auto ticket = status ? stream::ticket_of(answer->outcome()) : status.error();
    if (!ticket) return try_next(ticket.error());
    Handlers h;
    h.opened = [this] { on_open(); };
    // A stream may end within connect().
    h.ended = [this](const stream::End& end) {
      Error why =
          end.status ? Error(Code::kUnavailable, "the node closed the stream") : end.status.error();
      timer_ = parts_.ports.clock.after(bus::Duration(0), [this, why] { try_next(why); });
    };
    inner_ = parts_.streams.connect(*ticket, std::move(h));
  }

  // May destroy this.
  void on_open() {
    timer_.reset();
    open_ = true;
    auto opened = handlers_.opened;
    Lifetime::Watch attempt = attempt_.watch();
    inner_->listen(std::move(handlers_));
    if (!unsent_.empty()) inner_->write(stream::Channel::kIn, std::exchange(unsent_, {}));
    if (opened && !attempt.ended()) opened();
  }

  const DialerParts& parts_;
  Destination to_;
  Handlers handlers_;                 // until it is open
  std::vector<Endpoint> candidates_;  // the last is tried next
  Endpoint present_;
  Lifetime attempt_;
  std::unique_ptr<http::NameLookup> lookup_;
  std::unique_ptr<bus::Timer> timer_;
  std::unique_ptr<Stream> inner_;
  std::string unsent_;
  bool open_ = false;
};

class ClusterDialer final : public Dialer {
 public:
  explicit ClusterDialer(DialerParts parts) : parts_(parts) {}

  std::unique_ptr<Stream> dial(const Destination& to, Stream::Handlers handlers) override {
    return std::make_unique<DialedStream>(parts_, to, std::move(handlers));
  }

 private:
  DialerParts parts_;
};

}  // namespace

std::unique_ptr<Dialer> make_dialer(boost::asio::io_context& loop, bus::Ports ports,
                                    kit::Client& client, stream::StreamDialer& streams) {
  return std::make_unique<ClusterDialer>(DialerParts{loop, ports, client, streams});
}

}  // namespace kubus::reach
