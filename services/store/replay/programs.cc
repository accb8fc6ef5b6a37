#include "services/store/replay/programs.h"

#include <utility>

#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/strings.h"

namespace kubus::store {
namespace {

// A feed that opens after the start gets the first changes as part of its list.
constexpr bus::Duration kWaitForMoreFeeds = std::chrono::milliseconds(500);

}  // namespace

PresentRights::PresentRights(bus::Ports ports, const ClusterName& home,
                             std::vector<std::string> may)
    : may_(std::move(may)) {
  if (home.value().empty()) return;
  client_ = std::make_unique<kit::Client>(ports, kit::ClientOptions{home, Actor("replay")});
  users_ = std::make_unique<kit::Informer>(
      ports, *client_, kit::InformerOptions{.kind = &schema::builtin_kind("kubus.io", "users")});
  users_->start();
}

std::vector<std::string> PresentRights::of(std::string_view user) const {
  return users_ ? listed_rights(users_->find("", user)) : may_;
}

void FollowerWait::on_request(ByteView bytes) {
  if (!waits()) return;
  Payload aligned = Payload::copy_of(bytes);
  if (!flatbuffers::Verifier(aligned.data(), aligned.size()).VerifyBuffer<wire::Request>(nullptr))
    return;
  const auto* operations = flatbuffers::GetRoot<wire::Request>(aligned.data())->operations();
  if (operations == nullptr) return;
  for (const wire::Operation* op : *operations) {
    if (op->verb() != wire::Verb::EventsAfter) continue;
    bus::LaneId lane;
    if (const wire::Lane* l = op->lane()) {
      lane = {string_of(l->group()), string_of(l->resource()), string_of(l->namespace_()),
              string_of(l->name()), ""};
    }
    // Before its list, a feed finds the present by asking for a revision that doesn't exist.
    bool is_new = (Revision(op->after()) > last_ ? opened_ : followed_).insert(lane).second;
    if (is_new && !followed_.empty())
      timer_ = clock_.after(kWaitForMoreFeeds, [this] { std::exchange(start_, nullptr)(); });
  }
}

}  // namespace kubus::store
