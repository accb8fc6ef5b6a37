#include "cli/objects/manifests.h"

#include <algorithm>
#include <array>
#include <boost/json/serialize.hpp>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <iostream>

#include "cli/command/session.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/nearest.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/yaml.h"
#include "schemas/lib/schema/custom_info.h"
#include "schemas/lib/versions/convert.h"
#include "services/history/inquiry/object_reads.h"

namespace kubus::cli {
namespace {

namespace fs = std::filesystem;
namespace json = boost::json;

constexpr std::string_view kList = "List";
constexpr size_t kMaxFileBytes = 64 << 20;
constexpr size_t kMaxManifestBytes = 3 << 20;  // as JSON; the limit of a request

bool is_manifest(const fs::path& path) {
  std::string e = to_lower(path.extension().string());
  return e == ".yaml" || e == ".yml" || e == ".json";
}

Result<std::vector<std::string>> files_of(const std::string& path) {
  if (path == "-" || !fs::is_directory(path)) return std::vector<std::string>{path};
  std::vector<std::string> out;
  for (const auto& entry : fs::directory_iterator(path)) {
    if (entry.is_regular_file() && is_manifest(entry.path())) out.push_back(entry.path().string());
  }
  std::sort(out.begin(), out.end());
  if (out.empty()) return Error(Code::kBadRequest, path + " contains no .yaml, .yml or .json file");
  return out;
}

Result<std::string> content_of(const std::string& file) {
  std::ifstream opened;
  if (file != "-") opened.open(file, std::ios::binary);
  std::istream& in = file == "-" ? std::cin : opened;
  std::string out;
  std::array<char, 64 << 10> piece{};
  while (in && out.size() <= kMaxFileBytes) {
    in.read(piece.data(), piece.size());
    out.append(piece.data(), static_cast<size_t>(in.gcount()));
  }
  if (out.size() > kMaxFileBytes) {
    return Error(Code::kTooLarge,
                 (file == "-" ? "standard input" : file) +
                     " is too large; the limit is 64 MiB for a file and 3 MiB for an object");
  }
  if (!in.eof()) return Error(Code::kInternal, "cannot read " + file + ": " + std::strerror(errno));
  return out;
}

std::string unknown_kind(const std::string& api_version, const std::string& kind,
                         const schema::Registry& kinds) {
  std::string out = "no matches for kind \"" + kind + "\" in version \"" + api_version + "\"";
  for (const schema::KindInfo* known : kinds.kinds()) {
    if (!known->stored || to_lower(known->kind) != to_lower(kind)) continue;
    return out + "; there is " + known->kind + " in " + known->api_version();
  }
  return out;
}

class Reader {
 public:
  Reader(std::string ns, Names names, const schema::Registry& kinds,
         std::function<const schema::Registry&()> more_kinds)
      : ns_(std::move(ns)), names_(names), kinds_(kinds), more_kinds_(std::move(more_kinds)) {}

  // Its manifests have no keys.
  Reader() : Reader("", Names::kRequired, schema::builtin_registry(), {}) { interprets_ = false; }

  Result<std::vector<Manifest>> read_all(const std::vector<std::string>& paths) {
    if (paths.empty()) return Error(Code::kBadRequest, "name a file, a folder or - with -f");
    for (const std::string& path : paths) {
      auto files = files_of(path);
      if (!files) return files.error();
      for (const std::string& file : *files) read(file);
    }
    return take();
  }

 private:
  void read(const std::string& file) {
    std::string shown = file == "-" ? "standard input" : file;
    auto content = content_of(file);
    if (!content) return problem("", content.error().message);
    auto documents = codec::parse_yaml(*content);
    if (!documents) return problem(shown, documents.error().message);
    for (auto& d : *documents) {
      std::string where = shown + ":" + std::to_string(d.line);
      for (const codec::Problem& p : d.problems) problem(where, p.message);
      add(std::move(d.value), where);
    }
  }

  Result<std::vector<Manifest>> take() {
    if (problems_.empty()) return std::move(manifests_);
    if (problems_.size() == 1) return Error(Code::kBadRequest, problems_[0].message);
    std::string count = std::to_string(problems_.size());
    return Error(Code::kBadRequest, count + " problems, nothing was sent:", std::move(problems_));
  }

  void problem(const std::string& where, const std::string& what) {
    problems_.push_back({"", printable(where.empty() ? what : where + ": " + what), ""});
  }

  void add(json::value value, const std::string& where) {
    if (!value.is_object()) return problem(where, "a manifest must be a mapping");
    std::string api_version = string_in(&value, "apiVersion"), kind = string_in(&value, "kind");
    if (api_version.empty() || kind.empty())
      return problem(where, "apiVersion and kind are required");
    const schema::KindInfo* info = kinds_.by_api_version(api_version, kind);
    bool is_list = !info && kind.ends_with(kList) && value.as_object().contains("items");
    if (is_list) return add_items(std::move(value.as_object()), where);
    if (!interprets_) return manifests_.push_back({where, {}, std::move(value)});
    if (!info || info->type->body != 0) info = custom_kind(api_version, kind);
    if (!info || !info->served())
      return problem(where, unknown_kind(api_version, kind, more_kinds_ ? more_kinds_() : kinds_));
    if (info->builtin_name() == "CustomResourceDefinition") note_definition(value);
    if (json::serialize(value).size() > kMaxManifestBytes)
      return problem(where, "the object is too large; the limit is 3 MiB");
    if (!info->stored && !info->custom) info = to_storage_version(*info, &value.as_object());
    const json::value* metadata = value.as_object().if_contains("metadata");
    std::string name = string_in(metadata, "name"), ns = string_in(metadata, "namespace");
    if (name.empty()) {
      bool generated = !string_in(metadata, "generateName").empty();
      if (!generated) return problem(where, "metadata.name is required");
      if (names_ == Names::kRequired)
        return problem(where, "metadata.name is required; only `kubus create` generates names");
    }
    if (!info->namespaced) ns.clear();
    if (info->namespaced && ns.empty()) ns = ns_;
    manifests_.push_back({where, {info, std::move(ns), std::move(name)}, std::move(value)});
  }

  // A definition in an earlier manifest will be there when this one is sent.
  const schema::KindInfo* custom_kind(const std::string& api_version, const std::string& kind) {
    for (const schema::KindInfo* defined : defined_) {
      if (defined->kind == kind && defined->api_version() == api_version) return defined;
    }
    return (more_kinds_ ? more_kinds_() : kinds_).by_api_version(api_version, kind);
  }

  void note_definition(const json::value& definition) {
    const json::value& spec = value_in(definition, "spec");
    const json::value& names = value_in(spec, "names");
    std::string_view group = text_in(spec, "group"), plural = text_in(names, "plural");
    const schema::KindInfo* builtin = kinds_.by_resource(group, plural);
    // Requests name no number. This one only tells the kinds of these manifests apart.
    auto number = builtin ? builtin->number : static_cast<uint16_t>(UINT16_MAX - defined_.size());
    for (const json::value& version : array_in(spec, "versions")) {
      if (!flag_in(version, "served")) continue;
      defined_.push_back(&schema::sketched_kind(number, group, text_in(version, "name"), plural,
                                                text_in(names, "kind"),
                                                text_in(spec, "scope") == "Namespaced"));
    }
  }

  const schema::KindInfo* to_storage_version(const schema::KindInfo& kind, json::object* object) {
    const schema::KindInfo& storage = kinds_.storage_version(kind);
    versions::convert(object, kind, storage);
    (*object)["apiVersion"] = storage.api_version();
    return &storage;
  }

  // Items of a typed list may lack apiVersion and kind, as the API returns them.
  void add_items(json::object list, const std::string& where) {
    json::value& items = list["items"];
    if (items.is_null()) return;
    if (!items.is_array()) return problem(where, "items must be a list");
    std::string kind(list["kind"].as_string());
    kind.resize(kind.size() - kList.size());
    size_t i = 0;
    for (json::value& item : items.as_array()) {
      if (item.is_object() && !kind.empty()) {
        json::object& o = item.as_object();
        if (!o.contains("kind")) o["kind"] = kind;
        if (!o.contains("apiVersion")) o["apiVersion"] = list["apiVersion"];
      }
      add(std::move(item), where + " items[" + std::to_string(i++) + "]");
    }
  }

  std::string ns_;
  Names names_;
  bool interprets_ = true;
  const schema::Registry& kinds_;
  std::function<const schema::Registry&()> more_kinds_;
  std::vector<const schema::KindInfo*> defined_;
  std::vector<Manifest> manifests_;
  std::vector<Cause> problems_;
};

}  // namespace

Result<std::vector<Manifest>> read_manifests(
    const std::vector<std::string>& paths, const std::string& default_ns, Names names,
    const schema::Registry& kinds, const std::function<const schema::Registry&()>& more_kinds) {
  return Reader(default_ns, names, kinds, more_kinds).read_all(paths);
}

Result<std::vector<json::value>> read_documents(const std::vector<std::string>& paths) {
  auto manifests = Reader().read_all(paths);
  if (!manifests) return manifests.error();
  std::vector<json::value> out;
  for (Manifest& manifest : *manifests) out.push_back(std::move(manifest.value));
  return out;
}

void add_manifest_options(Options* options) {
  options->list("filename,f", "FILE", "File or folder of manifests, or - for standard input");
  options->text("namespace,n", "NAME", "Namespace of manifests that name none", "default");
}

Result<std::vector<Manifest>> manifests_of(const Invocation& call, const char* verb, Names names) {
  std::vector<std::string> paths = call.words;
  const auto& named = call.options.list("filename");
  paths.insert(paths.end(), named.begin(), named.end());
  auto out = read_manifests(paths, call.options.text("namespace"), names, call.kinds,
                            [&]() -> const schema::Registry& { return cluster_kinds(call); });
  if (out && out->empty())
    return Error(Code::kNotFound, std::string("no objects passed to ") + verb);
  return out;
}

void add_dry_run_option(Options* options) {
  options
      ->flag("dry-run",
             "Check everything, change nothing; client: only check the manifests' fields, without "
             "a cluster")
      .value = "client|server";
}

bool is_client_dry_run(const Invocation& call) {
  return call.options.text("dry-run") == "client";
}

Status check_manifests(const std::vector<Manifest>& manifests) {
  std::string report;
  for (const Manifest& m : manifests) {
    std::vector<codec::Problem> problems;
    if (auto bytes = codec::from_value(*m.key.kind, m.value, &problems); !bytes)
      problems.push_back({bytes.error().message, ""});
    for (const codec::Problem& p : problems)
      report.append("\n  ").append(printable(m.source + ": " + p.message + did_you_mean(p.hint)));
    if (problems.empty())
      std::printf("%s checked (dry run)\n", display_name(*m.key.kind, m.key.name).c_str());
  }
  if (report.empty()) return {};
  return Error(Code::kInvalid, "the manifests are invalid:" + report);
}

}  // namespace kubus::cli
