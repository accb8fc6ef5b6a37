#include "agents/machine/bus_users/revocation_keeper.h"

#include <utility>

#include "agents/machine/state/revoked.h"

namespace kubus::machine {
namespace {

constexpr bus::Duration kKeepRevocationsAgain = std::chrono::seconds(5),
                        kAwaitRevocationEvent = std::chrono::milliseconds(200);

}  // namespace

RevocationKeeper::RevocationKeeper(bus::Ports ports, kit::Client& client, Disk& disk, Layout layout,
                                   std::function<void()> on_written)
    : ports_(ports),
      client_(client),
      disk_(disk),
      layout_(std::move(layout)),
      on_written_(std::move(on_written)),
      stored_(ports, client, {.kind = &revocations::kind()}) {
  stored_.on_change([this](const kit::Informer::Change&) { reconcile_after({}); });
  stored_.on_synced([this] { reconcile_after({}); });
  stored_.start();
}

void RevocationKeeper::reconcile_after(bus::Duration delay) {
  timer_ = ports_.clock.after(delay, [this] {
    Status done = stored_.synced() ? reconcile() : Status();
    if (done) return;
    ports_.log.error("revocations not saved: " + done.error().message);
    reconcile_after(kKeepRevocationsAgain);
  });
}

Status RevocationKeeper::reconcile() {
  auto list = read_revocations(layout_);
  if (!list) return list.error();
  bool added = false;
  for (const auto& [key, object] : stored_.all())
    added |= list->add(revocations::Revocation::of(object));
  if (added) {
    if (Status s = disk_.write(layout_.revocations(), list->text(), 0644); !s) return s;
    on_written_();
  }
  // One at a time: its event leads to the next.
  for (const auto& [name, one] : list->by_name()) {
    if (stored_.find("", name) || std::exchange(creating_, true)) continue;
    client_.create(revocations::kind(), "", one.object(), {.return_object = false},
                   lifetime_.bind([this](const Result<Object>& created) {
                     creating_ = false;
                     bool stored = created || created.error().code == Code::kAlreadyExists;
                     if (!stored)
                       ports_.log.warn("revocation not restored: " + created.error().message);
                     reconcile_after(stored ? kAwaitRevocationEvent : kKeepRevocationsAgain);
                   }));
  }
  return {};
}

}  // namespace kubus::machine
