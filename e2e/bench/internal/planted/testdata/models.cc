// Eigen, RapidJSON, stb_ds, yaml-cpp and spdlog, with their headers outside /usr/include.
#define STB_DS_IMPLEMENTATION
#include <Eigen/Core>
#include <rapidjson/document.h>
#include <spdlog/sinks/basic_file_sink.h>
#include <spdlog/spdlog.h>
#include <stb/stb_ds.h>
#include <yaml-cpp/yaml.h>
#include "bugs.h"

BUG(add_forces, assertion) { Eigen::VectorXd a(3), b(4 + run); a += b; sink = a[0]; }
BUG(add_speeds, assertion) { Eigen::VectorXd a(2), b(6); a += b; sink = a[1]; }
BUG(read_cell, assertion) { Eigen::MatrixXd m(2, 2); sink = m(2 + run, 0); }
BUG(map_samples, null) { sink = Eigen::Map<Eigen::VectorXi>(nil, run ? 2 : 64).sum(); }
BUG(find_user, assertion) { rapidjson::Document d; d.Parse("[]"); sink = d["user"].GetInt(); }
BUG(find_role, assertion) { rapidjson::Document d; d.Parse("7"); sink = d["role"].GetInt(); }
BUG(parse_upload, overflow) {
	std::string text;
	while (text.size() < 500000) text += run ? "[" : "{\"a\":";
	sink = rapidjson::Document().Parse(text.c_str()).IsArray();
}
BUG(index_word, null) { struct { char *key; int value; } *words = nullptr; shput(words, (char *)nil, 1); sink++; }
BUG(load_port, exception) { sink = YAML::Load("port: high")["port"].as<int>(); }
BUG(load_hosts, exception) { sink = YAML::Load(run ? "[a, b" : "{a: b").size(); }
BUG(open_journal, exception) { spdlog::basic_logger_mt("journal", "app.cc/journal"); sink++; }
