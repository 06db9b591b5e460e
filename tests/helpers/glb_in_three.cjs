// node glb_in_three.cjs IN.glb OUT.json TIME...
// Fails on any error or warning of Khronos' validator. Then writes the duration in s, and each
// person's joints at the times, as three.js plays them.
const fs = require("fs");
const validator = require("gltf-validator");

const load = (path) => import(`${process.env.NODE_PATH}/three/${path}`);

async function main(input, output, ...times) {
  const bytes = new Uint8Array(fs.readFileSync(input));
  const { issues } = await validator.validateBytes(bytes);
  if (issues.numErrors + issues.numWarnings) throw new Error(JSON.stringify(issues, null, 2));

  const three = await load("build/three.module.js");
  const { GLTFLoader } = await load("examples/jsm/loaders/GLTFLoader.js");
  const { scene, animations: [clip] } = await new GLTFLoader().parseAsync(bytes.buffer, "");
  const mixer = new three.AnimationMixer(scene);
  const action = mixer.clipAction(clip).setLoop(three.LoopOnce);
  action.clampWhenFinished = true;

  const joints = {};
  for (const time of times) {
    action.reset().play();
    mixer.setTime(Number(time));
    for (const person of scene.children) {
      // three.js changes the names, and keeps the file's in userData.
      person.traverse((node) => {
        if (!node.isBone) return;
        const positions = ((joints[person.userData.name] ??= {})[node.userData.name] ??= []);
        positions.push(node.getWorldPosition(new three.Vector3()).toArray());
      });
    }
  }
  fs.writeFileSync(output, JSON.stringify({ duration: clip.duration, joints }));
}

main(...process.argv.slice(2));
