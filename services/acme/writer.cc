#include "services/acme/writer.h"

#include <boost/json/serialize.hpp>

#include "bus/kit/requests.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"

namespace kubus::acme {
namespace {

bool has_fields(const boost::json::value& value, const boost::json::value& patch) {
  if (!patch.is_object()) return value == patch;
  return std::ranges::all_of(patch.get_object(), [&](const auto& field) {
    return has_fields(value_in(value, field.key()), field.value());
  });
}

}  // namespace

Writer::Writer(bus::Ports ports, kit::Client& client, const kit::Fence& fence,
               const std::vector<kit::Informer*>& informers, std::function<void()> on_refusal)
    : on_refusal_(std::move(on_refusal)),
      reconciler_(ports, client, {.name = "acme"}, informers,
                  [this](kit::Pass& pass) { write(pass); }) {
  reconciler_.set_fence(fence);
  for (kit::Informer* informer : informers) informers_[informer->options().kind->number] = informer;
}

// The writes carry no cause: an undo must not take a certificate for part of a person's command.
void Writer::want(Wanted wanted) {
  std::erase_if(entries_, [&](const auto& entry) { return !wanted.contains(entry.second.key); });
  for (auto& [key, patch] : wanted) {
    Entry& entry = entries_[key.str()];
    entry.key = key;
    entry.patch = std::move(patch);
    if (entry.refusal.empty() && !is_written(key)) reconciler_.add(key.str());
  }
}

Object Writer::find(const ObjectKey& key) const {
  return informers_.at(key.kind->number)->find(key.ns, key.name);
}

bool Writer::is_written(const ObjectKey& key) const {
  auto entry = entries_.find(key.str());
  Object stored = find(key);
  return entry != entries_.end() &&
         has_fields(stored ? codec::to_value(*key.kind, stored.bytes()) : boost::json::value(),
                    entry->second.patch);
}

std::string Writer::refusal(const ObjectKey& key) const {
  auto entry = entries_.find(key.str());
  return entry == entries_.end() || is_written(key) ? "" : entry->second.refusal;
}

void Writer::write(kit::Pass& pass) {
  auto found = entries_.find(pass.key());
  if (found == entries_.end()) return;
  auto& [key, patch, refused] = found->second;
  Object stored = find(key);
  bool creates = key.kind->builtin_name() == "Secret" || key.kind->builtin_name() == "Lease";
  if (is_written(key) || (!stored && !creates)) return refused.clear();
  if (patch.is_null()) return pass.remove(key, stored.uid());
  boost::json::object body = patch.as_object();
  make_object(body, "metadata")["name"] = key.name;
  auto request = stored ? kit::merge_patch_request(key, boost::json::serialize(body),
                                                   {.uid = std::string(stored.uid())})
                        : kit::create_request(*key.kind, key.ns, body, {});
  if (!request) return void(refused = request.error().message);
  pass.send(*std::move(request), [this, name = pass.key()](const Result<kit::Answer>& answer) {
    auto entry = entries_.find(name);
    if (!answer || entry == entries_.end()) return;
    Status status = kit::status_of(answer->outcome());
    bool passes = status || status.error().code == Code::kAlreadyExists ||
                  status.error().code == Code::kNotFound || status.error().code == Code::kConflict;
    std::string why = passes ? "" : status.error().message;
    if (std::exchange(entry->second.refusal, why) != why) on_refusal_();
  });
}

}  // namespace kubus::acme
