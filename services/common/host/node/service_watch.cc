#include "services/common/host/node/service_watch.h"

namespace kubus::agents {
namespace {

constexpr std::string_view kServiceName = "kubernetes.io/service-name";

std::string joined(std::string_view ns, std::string_view name) {
  return std::string(ns) + "/" + std::string(name);
}

}  // namespace

ServiceWatch::ServiceWatch(bus::Ports ports, kit::Client& client, std::string selection)
    : services_(ports, client, {.kind = &schema::builtin_kind("", "services")}),
      slices_(ports, client, {.kind = &schema::builtin_kind("discovery.k8s.io", "endpointslices")},
              std::move(selection)) {
  services_.on_change([this](const kit::Informer::Change& c) {
    const Object& any = c.now ? c.now : c.before;
    if (any) changed_(joined(any.ns(), any.name()));
  });
  slices_.on_change([this](const kit::Informer::Change& c) { on_slice(c); });
}

void ServiceWatch::on_change(std::function<void(const std::string&)> handler) {
  changed_ = std::move(handler);
}

void ServiceWatch::on_synced(std::function<void()> handler) {
  auto when_both = [this, handler = std::move(handler)] {
    if (synced()) handler();
  };
  services_.on_synced(when_both);
  slices_.on_synced(when_both);
}

void ServiceWatch::start() {
  services_.start();
  slices_.start();
}

void ServiceWatch::on_slice(const kit::Informer::Change& change) {
  for (const Object* slice : {&change.before, &change.now}) {
    if (!*slice) continue;
    auto service = slice->label(kServiceName);
    if (!service) continue;
    std::string key = joined(slice->ns(), *service);
    std::set<std::string>& names = slice_names_[key];
    slice == &change.now ? void(names.emplace(slice->name()))
                         : void(names.erase(std::string(slice->name())));
    if (names.empty()) slice_names_.erase(key);
    changed_(key);
  }
}

Object ServiceWatch::find(const std::string& service) const {
  size_t slash = service.find('/');
  return services_.find(service.substr(0, slash), service.substr(slash + 1));
}

std::vector<std::string> ServiceWatch::names() const {
  std::vector<std::string> out;
  for (const auto& [key, service] : services_.all()) out.push_back(joined(key.first, key.second));
  return out;
}

std::vector<Object> ServiceWatch::slices_of(const std::string& service) const {
  std::vector<Object> out;
  auto names = slice_names_.find(service);
  if (names == slice_names_.end()) return out;
  std::string ns = service.substr(0, service.find('/'));
  for (const std::string& name : names->second) {
    if (Object slice = slices_.cache().find(ns, name)) out.push_back(std::move(slice));
  }
  return out;
}

}  // namespace kubus::agents
