#include "agents/machine/bus_users/ended_keeper.h"

#include <chrono>

#include "services/common/host/os/files.h"
#include "services/common/kinds/credentials/ended.h"

namespace kubus::machine {
namespace {

Result<credentials::EndedList> read_ended(const Layout& layout) {
  std::string path = layout.pki(credentials::kEndedFile);
  auto list = credentials::EndedList::parse(read_or_empty(path));
  if (!list) list.error().message.insert(0, path + ": ");
  return list;
}

Status write_ended(const Layout& layout, const credentials::EndedList& list) {
  return write_file(layout.pki(credentials::kEndedFile), list.text(), kSecretMode);
}

}  // namespace

EndedKeeper::EndedKeeper(bus::Ports ports, kit::Client& client, Layout layout)
    : ports_(ports), layout_(std::move(layout)) {
  // Many machines may join at once.
  static constexpr std::chrono::milliseconds kCollect{100};
  for (const credentials::Holders& where : credentials::kHolders) {
    kit::Informer& informer = holders_.emplace_back(
        ports, client,
        kit::InformerOptions{
            .kind = &where.kind(), .ns = where.ns, .field_selector = where.fields});
    informer.on_change([this](const kit::Informer::Change&) { record_after(kCollect); });
    informer.on_synced([this] { record_after(kCollect); });
    informer.start();
  }
}

EndedKeeper::~EndedKeeper() {
  if (timer_) (void)record();
}

void EndedKeeper::record_after(bus::Duration delay) {
  static constexpr std::chrono::seconds kRetry{10};
  if (timer_) return;
  timer_ = ports_.clock.after(delay, [this] {
    auto fired = std::move(timer_);
    Status s = record();
    if (s) return;
    ports_.log.warn("ended credentials not recorded: " + s.error().message);
    record_after(kRetry);
  });
}

Status EndedKeeper::record() {
  std::set<std::string> present;
  for (const kit::Informer& informer : holders_) {
    if (!informer.synced()) return {};
    for (const auto& [key, holder] : informer.all())
      present.merge(credentials::credential_ids(holder));
  }
  auto list = read_ended(layout_);
  if (!list) return list.error();
  return list->update(std::move(present)) ? write_ended(layout_, *list) : Status();
}

Status forget_present_credentials(const Layout& layout) {
  if (!exists(layout.pki(credentials::kEndedFile))) return {};
  auto list = read_ended(layout);
  if (!list) return list.error();
  list->forget_present();
  return write_ended(layout, *list);
}

}  // namespace kubus::machine
