// Replays recorded creates and updates through the rules of each kind and compares the answers. The
// README explains the files.
#include <fnmatch.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdio>
#include <fstream>
#include <regex>
#include <set>

#include "schemas/lib/base/error_codes.h"
#include "schemas/lib/base/testing/source_path.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/versions/convert.h"
#include "services/store/kinds/testing.h"

namespace kubus::store::kinds {
namespace {

// Stands for "<csr>" in the recordings, which leave out the certificate request.
const std::string& certificate_request() {
  static const std::string kRequest = [] {
    std::ifstream in(source_path("tests/kubernetes/oracle/data/request.pem"));
    std::string pem(std::istreambuf_iterator<char>(in), {});
    return codec::base64(as_bytes(pem));
  }();
  return kRequest;
}

std::vector<json::object> read_lines(const std::string& file) {
  static const std::regex kMask("\"<csr>\"");
  std::ifstream in(source_path("tests/kubernetes/oracle/data/") + file);
  std::vector<json::object> out;
  for (std::string line; std::getline(in, line);) {
    bool masks = line.find("<csr>") != std::string::npos;
    if (masks) line = std::regex_replace(line, kMask, "\"" + certificate_request() + "\"");
    out.push_back(json::parse(line).as_object());
  }
  return out;
}

std::vector<std::string> recorded_kinds() {
  std::vector<std::string> out;
  for (const json::object& line : read_lines("objects.jsonl"))
    out.emplace_back(text_in(line, "id"));
  return out;
}

json::object recorded_object(std::string_view id) {
  for (json::object& line : read_lines("objects.jsonl")) {
    if (text_in(line, "id") == id) return std::move(line);
  }
  return {};
}

const KindInfo& kind_of(std::string_view id) {
  size_t slash = id.rfind('/');
  return *schema::builtin_registry().by_api_version(id.substr(0, slash), id.substr(slash + 1));
}

// One line of differences.txt: the requests that it covers and the reason.
struct Exception {
  std::string pattern;
  std::string reason;
  bool used = false;
};

std::vector<Exception> read_exceptions(std::string_view id) {
  std::ifstream in(source_path("tests/kubernetes/oracle/differences.txt"));
  std::vector<Exception> out;
  for (std::string line; std::getline(in, line);) {
    size_t end = line.find(" : ");
    if (line.substr(0, id.size() + 1) != std::string(id) + ' ') continue;
    EXPECT_NE(end, std::string::npos) << "no reason: " << line;
    if (end != std::string::npos) out.push_back({line.substr(0, end), line.substr(end + 3)});
  }
  return out;
}

std::string masked(std::string text) {
  static const std::array<std::pair<std::regex, const char*>, 4> kMasks = {{
      {std::regex("kube-api-access-\\w+"), "kube-api-access-<suffix>"},
      {std::regex("^20\\d\\d-\\d\\d-\\d\\dT\\d\\d:\\d\\d:\\d\\d(\\.\\d+)?Z$"), "<time>"},
      {std::regex("^10\\.\\d+\\.\\d+\\.\\d+$"), "<allocated>"},
      {std::regex("^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f-]+$"), "<uid>"},
  }};
  for (const auto& [pattern, mask] : kMasks) text = std::regex_replace(text, pattern, mask);
  return text;
}

// Replaces what differs from run to run.
void mask(json::value& v) {
  if (json::object* object = v.if_object()) {
    for (auto& entry : *object) mask(entry.value());
    if (json::value* created = object->if_contains("creationTimestamp");
        created != nullptr && created->is_null()) {
      object->erase("creationTimestamp");
    }
  } else if (json::array* array = v.if_array()) {
    for (json::value& element : *array) mask(element);
  } else if (v.is_string()) {
    v = masked(std::string(text_of(v)));
  } else if (v.is_int64() && v.get_int64() >= 30000 && v.get_int64() <= 32767) {
    v = "<allocated>";
  }
}

const KindInfo& storage_of(const KindInfo& kind) {
  return schema::builtin_registry().storage_version(kind);
}

// Converts between the version of the recording and the storage version, as the gateway does.
json::value in_version(const KindInfo& from, const KindInfo& to, const json::value& v) {
  if (&from == &to) return v;
  Result<Buffer> bytes = codec::from_value(from, v, nullptr);
  EXPECT_TRUE(bytes) << bytes.error().message;
  Result<Object> out = versions::convert(Object::trusted(from, Payload(*std::move(bytes))), to);
  EXPECT_TRUE(out) << out.error().message;
  return codec::to_value(to, out->bytes());
}

// An object from the store as clients get it.
json::value stored(const KindInfo& kind, json::object in_store) {
  json::object object = in_version(storage_of(kind), kind, std::move(in_store)).as_object();
  json::object& meta = make_object(object, "metadata");
  for (const char* key : {"uid", "resourceVersion", "creationTimestamp", "managedFields",
                          "generation", "selfLink", "generateName"}) {
    meta.erase(key);
  }
  object["kind"] = kind.kind;
  object["apiVersion"] = kind.api_version();
  json::value out(std::move(object));
  mask(out);
  return out;
}

// Appends [field, value] for each field in which `now` differs from `base`; null: absent.
void append_differences(const json::value* base, const json::value* now, const std::string& path,
                        json::array* out) {
  static const json::value kNull;
  const json::value& a = base == nullptr ? kNull : *base;
  const json::value& b = now == nullptr ? kNull : *now;
  if (a.is_object() && b.is_object()) {
    std::set<std::string_view> keys;
    for (const auto& entry : a.get_object()) keys.insert(entry.key());
    for (const auto& entry : b.get_object()) keys.insert(entry.key());
    for (std::string_view key : keys) {
      append_differences(a.get_object().if_contains(key), b.get_object().if_contains(key),
                         joined(path, key), out);
    }
  } else if (a.is_array() && b.is_array() && a.get_array().size() == b.get_array().size()) {
    for (size_t i = 0; i < a.get_array().size(); ++i)
      append_differences(&a.get_array()[i], &b.get_array()[i], indexed(path, i), out);
  } else if (a != b) {
    out->push_back(json::array{path, b});
  }
}

json::array differences(const json::value& base, const json::value& now) {
  json::array out;
  append_differences(&base, &now, "", &out);
  return out;
}

json::object refused(const Error& error) {
  std::set<std::pair<std::string, std::string>> causes;
  for (const Cause& c : error.causes) causes.emplace(c.field, c.reason);
  json::array listed;
  for (const auto& [field, reason] : causes) listed.push_back(json::array{field, reason});
  return {{"code", http_status(error.code)},
          {"reason", status_reason(error.code)},
          {"causes", std::move(listed)}};
}

// The answer to a create of `sent`, or with `before` to an update of that, as the recording has it.
json::object answer(World& world, const KindInfo& kind, const json::value& sent,
                    const json::object* before, const json::value& base) {
  std::vector<codec::Problem> problems;
  Result<json::object> decoded = World::canonical(kind, sent, &problems);
  if (!decoded) return refused(decoded.error());
  if (!problems.empty()) return refused(Error(Code::kBadRequest, problems[0].message));
  if (before != nullptr) {
    if (Status st = check_revision_given(kind, *decoded); !st) return refused(st.error());
  }
  const KindInfo& storage = storage_of(kind);
  json::value object = in_version(kind, storage, sent);
  Result<json::object> out =
      before == nullptr ? world.create(storage, object) : world.update(storage, *before, object);
  if (!out) return refused(out.error());
  if (before != nullptr) return {{"code", 200}};
  return {{"code", 201}, {"differs", differences(base, stored(kind, *out))}};
}

json::object answer_in(const json::object& line, bool update) {
  json::object out{{"code", line.at("code")}};
  bool ok = line.at("code").as_int64() < 300;
  if (ok && !update) out["differs"] = line.at("differs");
  if (!ok) out["reason"] = line.at("reason");
  if (!ok) out["causes"] = line.contains("causes") ? line.at("causes") : json::array();
  return out;
}

json::value changed(const json::value& object, const json::object& line) {
  json::value out = object;
  json::value* here = &out;
  const json::array& at = line.at("at").as_array();
  auto step = [](json::value& v, const json::value& key) -> json::value& {
    return key.is_string() ? v.as_object()[text_of(key)] : v.as_array()[key.to_number<size_t>()];
  };
  for (size_t i = 0; i + 1 < at.size(); ++i) here = &step(*here, at[i]);
  if (!line.contains("drop")) {
    step(*here, at.back()) = line.at("put");
  } else if (at.back().is_string()) {
    here->as_object().erase(text_of(at.back()));
  } else {
    json::array& list = here->as_array();
    list.erase(list.begin() + at.back().to_number<int64_t>());
  }
  return out;
}

// "v1/Pod POST spec.containers.0.name "other"", the form that differences.txt refers to.
std::string name_of(const json::object& line, std::string_view method) {
  std::string out = std::string(text_in(line, "of")) + ' ' + std::string(method) + ' ';
  std::string path;
  for (const json::value& key : line.at("at").as_array()) {
    path += path.empty() ? "" : ".";
    path += key.is_string() ? std::string(text_of(key)) : json::serialize(key);
  }
  return out + path + ' ' + (line.contains("drop") ? "dropped" : json::serialize(line.at("put")));
}

class Oracle : public testing::TestWithParam<std::string> {
 protected:
  // Counts a request, and reports it if its answer differs and no exception covers it.
  void judge(const std::string& request, const json::value& want, const json::value& have) {
    ++all_;
    if (want == have) {
      ++same_;
      return;
    }
    for (Exception& e : exceptions_) {
      if (fnmatch(e.pattern.c_str(), request.c_str(), 0) != 0) continue;
      e.used = true;
      return;
    }
    ADD_FAILURE() << request.substr(0, 300) << "\n  recorded " << json::serialize(want)
                  << "\n  answered " << json::serialize(have);
  }

  void replay(const KindInfo& kind, const std::string& id, const json::value& object,
              const json::value& base) {
    for (const char* file : {"changes.jsonl", "updates.jsonl"}) {
      bool update = file[0] == 'u';
      for (const json::object& line : read_lines(file)) {
        // Code 0: the recorded server broke the connection.
        if (text_in(line, "of") != id || line.at("code") == 0) continue;
        World world;
        Result<json::object> before =
            update ? world.create(storage_of(kind), in_version(kind, storage_of(kind), object))
                   : json::object();
        if (!before) continue;
        judge(name_of(line, update ? "PUT" : "POST"), answer_in(line, update),
              answer(world, kind, changed(object, line), update ? &*before : nullptr, base));
      }
    }
  }

  std::vector<Exception> exceptions_;
  int all_ = 0, same_ = 0;
};

TEST_P(Oracle, AnswersAsRecorded) {
  const std::string& id = GetParam();
  const KindInfo& kind = kind_of(id);
  const json::object recorded = recorded_object(id);
  exceptions_ = read_exceptions(id);
  World world;
  json::value sent = in_version(kind, storage_of(kind), recorded.at("object"));
  Result<json::object> created = world.create(storage_of(kind), sent);
  ASSERT_TRUE(created) << created.error().message;
  json::value base = stored(kind, *created);
  judge(id + " POST unchanged", json::array(), differences(recorded.at("out"), base));
  replay(kind, id, recorded.at("object"), base);
  for (const Exception& e : exceptions_)
    EXPECT_TRUE(e.used) << "remove from differences.txt: " << e.pattern;
  std::printf("%s: %d of %d answers as recorded\n", id.c_str(), same_, all_);
}

INSTANTIATE_TEST_SUITE_P(Kinds, Oracle, testing::ValuesIn(recorded_kinds()),
                         [](const testing::TestParamInfo<std::string>& info) {
                           std::string name = info.param;
                           for (char& c : name) c = std::isalnum(c) ? c : '_';
                           return name;
                         });

}  // namespace
}  // namespace kubus::store::kinds
