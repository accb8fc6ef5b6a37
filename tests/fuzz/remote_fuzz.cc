// The WebSocket of a remote CLI. "bytes\n": the bytes of a connection, whose frames must not depend
// on how they are split. "lane\n": a pattern. "frames\n": a line for each frame, its type as a
// digit and its body; for requests, edits of a valid one. Every request that the gateway then
// publishes must be valid, on behalf of the user and without a fence.
#include "bus/kit/requests.h"
#include "bus/sim/world.h"
#include "services/common/net/bytestream/pair.h"
#include "services/common/net/remote/frames.h"
#include "services/gateway/remote/remote_clients.h"
#include "tests/fuzz/input.h"

namespace {

using namespace kubus;
using namespace kubus::remote;

std::string rewritten(std::string_view bytes, size_t part) {
  FrameReader reader;
  std::string out;
  auto append = [&](const Frame& f) {
    out += write_frame(f.type, f.number, as_text(f.body.view()));
  };
  for (fuzz::Input in(bytes); !in.empty() && reader.add(in.take(part), append);) {
  }
  return out;
}

struct Socket : http::WebSocket, stream::StreamDialer {
  void listen(Handlers h) override { handlers = std::move(h); }
  void send(std::string message) override { KUBUS_CHECK(rewritten(message, 7) == message); }
  void send_text(std::string) override {}
  size_t queued_bytes() const override { return 0; }
  void pause(bool) override {}
  void close() override {}
  std::unique_ptr<stream::Stream> connect(const stream::Ticket&,
                                          stream::Stream::Handlers) override {
    std::abort();  // no store has issued a ticket
  }
  Handlers handlers;
};

std::string edited_request(std::string_view edits) {
  wire::RequestT request = kit::events_after_request({"apps", "deployments", "shop"}, Revision(1));
  request.id = "1";
  request.lease = "scheduler";
  request.impersonate = std::make_unique<wire::IdentityT>();
  flatbuffers::FlatBufferBuilder builder;
  builder.Finish(wire::CreateRequest(builder, &request));
  Buffer bytes(builder.GetBufferPointer(), builder.GetBufferPointer() + builder.GetSize());
  fuzz::edit(&bytes, edits);
  return std::string(as_text(bytes));
}

void check_request(const bus::Message& message) {
  flatbuffers::Verifier verifier(message.payload.data(), message.payload.size());
  KUBUS_CHECK(verifier.VerifyBuffer<wire::Request>(nullptr));
  const auto* r = flatbuffers::GetRoot<wire::Request>(message.payload.data());
  KUBUS_CHECK(r->on_behalf_of() && r->on_behalf_of()->user()->str() == "ann");
  KUBUS_CHECK(!r->impersonate() && !r->lease() && r->epoch() == 0);
}

void check_gateway(fuzz::Input in) {
  bus::sim::World world(1);
  bus::Ports ports = world.add_host("gateway").ports();
  kit::Client client(ports, {ClusterName("c"), Actor("gateway")});
  auto store = ports.bus.subscribe(client.subjects().all_api(), check_request);
  auto socket = std::make_shared<Socket>();
  gateway::RemoteClients clients(ports, client, *socket);
  wire::RequestT identity;
  identity.on_behalf_of = std::make_unique<wire::IdentityT>();
  identity.on_behalf_of->user = "ann";
  clients.serve(socket, identity);
  while (!in.empty()) {
    auto type = static_cast<FrameType>(in.byte() - '0');
    std::string body(in.line());
    if (type == FrameType::kRequest) body = edited_request(body);
    socket->handlers.message(write_frame(type, body.size() % 2, body), true);
  }
  world.run_for(std::chrono::milliseconds(100));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  fuzz::Input in(data, size);
  std::string_view what = in.line();
  if (what == "frames") {
    check_gateway(in);
  } else if (what == "lane") {
    bus::Subjects subjects(ClusterName("c"));
    auto lane = lane_of_pattern(subjects, in.rest());
    KUBUS_CHECK(!lane || (lane->node.empty() && subjects.events_of(*lane).str() == in.rest()));
  } else {
    std::string whole = rewritten(in.rest(), SIZE_MAX);
    KUBUS_CHECK(in.rest().starts_with(whole) && rewritten(in.rest(), 1 + size % 5) == whole);
  }
  return 0;
}
