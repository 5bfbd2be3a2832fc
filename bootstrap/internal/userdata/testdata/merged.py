# SPDX-License-Identifier: Apache-2.0
#
# Usage: merged.py OUTPUT USER_DATA...
#
# Writes a JSON list with the effective cloud-config of each user data file. It uses cloud-init's own code to merge
# parts, render instance data and validate the schema. Strict validation also rejects deprecated keys.
import copy
import json
import os
import sys
import tempfile

from cloudinit import handlers, helpers, user_data, util
from cloudinit.config.schema import get_schema, validate_cloudconfig_schema
from cloudinit.handlers import cloud_config, jinja_template, shell_script
from cloudinit.settings import PER_ALWAYS

INSTANCE = {
    "ds": {"meta_data": {"local_ipv4": "192.0.2.7"}},
    "v1": {"availability_zone": "zone-a"},
}


def merged(name, root):
    paths = helpers.Paths({"cloud_dir": root, "run_dir": root})
    paths.get_ipath = paths.get_ipath_cur = lambda name=None: os.path.join(root, name or "")
    os.mkdir(os.path.join(root, "scripts"))
    for instance in ("instance-data.json", "instance-data-sensitive.json"):
        with open(os.path.join(root, instance), "w", encoding="utf-8") as out:
            json.dump(INSTANCE, out)

    options = {"paths": paths, "datasource": None}
    config = cloud_config.CloudConfigPartHandler(**options)
    script = shell_script.ShellScriptPartHandler(**options)
    template = jinja_template.JinjaTemplatePartHandler(**options, sub_handlers=[config, script])
    known = helpers.ContentHandlers()
    for handler in (config, script, template):
        known.register(handler, overwrite=False)
        handlers.call_begin(handler, None, PER_ALWAYS)
    with open(name, "rb") as data:
        message = user_data.UserDataProcessor(paths).process(data.read())
    handlers.walk(message, handlers.walker_callback, data={
        "handlers": known, "handlerdir": root, "data": None, "frequency": PER_ALWAYS,
        "handlercount": 0, "excluded": [],
    })
    for handler in (config, script, template):
        handlers.call_end(handler, None, PER_ALWAYS)
    with open(os.path.join(root, "cloud_config"), encoding="utf-8") as text:
        result = util.load_yaml(text.read())
    # cloud-init supports and documents numeric partitions, but its schema rejects them (22.4 and 25.1).
    checked = copy.deepcopy(result)
    for filesystem in checked.get("fs_setup", []):
        if isinstance(filesystem.get("partition"), int):
            del filesystem["partition"]
    validate_cloudconfig_schema(checked, schema=get_schema(), strict=True)
    return result


results = []
for argument in sys.argv[2:]:
    with tempfile.TemporaryDirectory() as directory:
        results.append(merged(argument, directory))
with open(sys.argv[1], "w", encoding="utf-8") as output:
    json.dump(results, output)
