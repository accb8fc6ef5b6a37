// The built-in kinds and one that is served in two versions: testdata/versions.fbs.
#pragma once

#include <flatbuffers/idl.h>
#include <gtest/gtest.h>

#include <string>

#include "schemas/lib/base/testing/source_path.h"
#include "schemas/lib/schema/registry_builder.h"

namespace kubus::schema::testing {

// The additional kind alone.
inline Schemas versions_schemas() {
  std::string text;
  EXPECT_TRUE(flatbuffers::LoadFile(source_path("schemas/lib/schema/testdata/versions.fbs").c_str(),
                                    false, &text));
  flatbuffers::IDLOptions options;
  options.binary_schema_builtins = true;
  flatbuffers::Parser parser(options);
  std::string schemas = source_path("schemas");
  const char* include[] = {schemas.c_str(), nullptr};
  EXPECT_TRUE(parser.Parse(text.c_str(), include, "versions.fbs")) << parser.error_;
  parser.Serialize();
  return read_schemas({parser.builder_.GetBufferPointer(), parser.builder_.GetSize()});
}

inline const Registry& with_versions() {
  static const Registry registry = [] {
    Registry out(builtin_registry());
    Status added = out.add(versions_schemas());
    EXPECT_TRUE(added) << added.error().message;
    return out;
  }();
  return registry;
}

}  // namespace kubus::schema::testing
