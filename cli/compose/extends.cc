#include "cli/compose/extends.h"

#include <filesystem>

#include "cli/compose/merge.h"

namespace kubus::cli::compose {
namespace {

namespace fs = std::filesystem;

constexpr int kMaxExtends = 20;

// Puts the folder before a relative path: the node's text, or its member `key`.
void move_path(Node* node, const char* key, const fs::path& folder) {
  if (node != nullptr && node->is_map()) node = node->find(key);
  if (node == nullptr || !node->is_scalar()) return;
  std::string& text = node->text;
  if (text.starts_with('~') || text.find("://") != std::string::npos) return;
  text = (fs::path(".") / folder / text).string();
}

void move_paths(Node* service, const fs::path& folder) {
  move_path(service->find("build"), "context", folder);
  if (Node* files = service->find("env_file")) {
    move_path(files, "path", folder);
    for (Node& entry : files->items) move_path(&entry, "path", folder);
  }
  if (Node* volumes = service->find("volumes")) {
    for (Node& entry : volumes->items) {
      if (entry.text.starts_with('.') || entry.text_of("type") == "bind")
        move_path(&entry, "source", folder);
    }
  }
}

const Node* service_in(const Node& file, std::string_view name) {
  const Node* services = file.find("services");
  return services == nullptr ? nullptr : services->find(name);
}

struct Extender {
  const Node& earlier;
  const ReadFile& read;

  Result<Node> complete(const Node& service, const Node& file, const fs::path& directory,
                        int depth) const {
    const Node* extends = service.find("extends");
    if (extends == nullptr) return service;
    auto refuse = [&](const std::string& why) {
      return Error(Code::kBadRequest, extends->place() + ": " + why);
    };
    if (depth > kMaxExtends) return refuse("services extend each other in a circle");
    std::string name(extends->is_map() ? extends->text_of("service") : extends->text);
    fs::path path(extends->text_of("file"));
    Result<Node> other = path.empty() ? Result<Node>(Node()) : read((directory / path).string());
    if (!other) return refuse(other.error().message);
    const Node& home = path.empty() ? file : *other;
    const Node* base = service_in(home, name);
    if (base == nullptr && path.empty()) base = service_in(earlier, name);
    if (base == nullptr || !base->is_map())
      return refuse("there is no service " + name + " to extend");
    auto whole = complete(*base, home, directory / path.parent_path(), depth + 1);
    if (!whole) return whole;
    if (path.has_parent_path()) move_paths(&*whole, path.parent_path());
    merge_service(&*whole, service);
    std::erase_if(whole->members, [](const auto& m) { return m.first == "extends"; });
    whole->line = service.line;
    whole->file = service.file;
    return whole;
  }
};

}  // namespace

Status extend_services(Node* file, const Node& earlier, const std::string& directory,
                       const ReadFile& read) {
  Node* services = file->find("services");
  if (services == nullptr) return {};
  for (auto& [name, service] : services->members) {
    auto whole = Extender{earlier, read}.complete(service, *file, directory, 0);
    if (!whole) return whole.error();
    service = *std::move(whole);
  }
  return {};
}

}  // namespace kubus::cli::compose
